// Package openapi compares the routes of a policy with the operations of an API.
//
// It reads OpenAPI 3 and Swagger 2, but only their paths, methods, parameters and servers. It opens no other file, and no URL.
package openapi

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"weir/internal/english"
	"weir/internal/textfile"
	"weir/policy"
)

const (
	maxSize       = 32 << 20  // maxSize bounds the bytes of a document.
	maxValues     = 2_000_000 // maxValues bounds its values, each of which takes up to 500 bytes of memory.
	maxOperations = 100_000
	maxSegments   = 2_000_000 // maxSegments bounds the path segments of all operations on all their servers.
	maxPath       = 2048      // maxPath bounds the bytes of a path, a reference or a server's URL.
	maxURLBytes   = maxSize   // maxURLBytes bounds the URLs of all lists of servers, which aliases and references can repeat.
	maxReferences = 8         // maxReferences bounds a chain of references.
)

// These constants name the places with operations that the package does not read.
const (
	amazonAnyMethod = "x-amazon-apigateway-any-method"
	azurePaths      = "x-ms-paths"
	behindReference = "a reference"
)

var (
	methods = []string{"get", "head", "post", "put", "patch", "delete", "options", "trace", "query"}

	errOtherFile = errors.New("this is no document of OpenAPI 3 or Swagger 2, in JSON or YAML")
)

// Document has the operations of an API, sorted by path.
type Document struct {
	operations []operation
	unread     []operation // unread has the paths whose methods are unknown.
	gaps       []string    // gaps describes each part that was not examined, and why.
	relative   []string    // relative has the first servers whose URLs are relative to that of the document.
	unresolved string      // unresolved is the first unresolved reference that may hide the pattern of a parameter.
	urlBytes   int         // urlBytes is the length of the servers' URLs that have been read, with the values of their variables.
}

// operation is one method on one path of an API.
type operation struct {
	method string
	path   string   // path is a template such as /users/{id}.
	bases  []string // bases has the paths of the operation's servers, without a final slash. There is at least one.
	hidden string   // hidden says, for an unread path, where its operations are.
}

func (o *operation) String() string { return o.method + " " + o.bases[0] + o.path }

// Read reads the document in a file.
func Read(path string) (*Document, error) {
	text, err := textfile.ReadAtMost(path, maxSize)
	if err != nil {
		return nil, err
	}
	d, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return d, nil
}

func parse(text []byte) (*Document, error) {
	mayHaveVersion := bytes.Contains(text, []byte("openapi")) || bytes.Contains(text, []byte("swagger"))
	isHTML := bytes.HasPrefix(bytes.TrimSpace(text), []byte("<"))
	if !mayHaveVersion || isHTML {
		return nil, errOtherFile
	}
	value, err := decode(text)
	if err != nil {
		return nil, err
	}
	root := as[object](value)
	d := new(Document)
	var bases []string
	switch {
	case majorOf(root["openapi"]) == "3":
		bases = d.basesOf(root, []string{""})
	case majorOf(root["swagger"]) == "2":
		bases = []string{pathOf(as[string](root["basePath"]))}
	default:
		return nil, errOtherFile
	}
	paths := as[object](root["paths"])
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		d.addPath(root, path, paths[path], bases)
		if len(d.operations)+len(d.gaps) > maxOperations {
			return nil, fmt.Errorf("the document has more than %s operations", english.Number(maxOperations))
		}
	}
	for _, path := range slices.Sorted(maps.Keys(as[object](root[azurePaths]))) {
		if isPath(path) {
			d.addUnread(d.spellOut(root, path), bases, azurePaths)
		}
	}
	if d.urlBytes > maxURLBytes {
		return nil, fmt.Errorf("the servers of all operations have more than %d MiB of URLs; list them once, at the top", maxURLBytes>>20)
	}
	if segmentsIn(d.operations)+segmentsIn(d.unread) > maxSegments {
		const text = "the paths of all operations on all servers have more than %s segments; leave out some servers"
		return nil, fmt.Errorf(text, english.Number(maxSegments))
	}
	hasExtension := slices.ContainsFunc(d.unread, func(o operation) bool { return o.hidden != behindReference })
	if len(d.operations) == 0 && !hasExtension {
		return nil, errors.New("the document has no operations under paths; if it refers to other files, bundle them into one")
	}
	return d, nil
}

func segmentsIn(operations []operation) (n int) {
	for _, o := range operations {
		for _, base := range o.bases {
			n += strings.Count(base, "/") + strings.Count(o.path, "/")
		}
	}
	return n
}

// majorOf returns the first number of a version.
func majorOf(version any) string {
	if number, ok := version.(float64); ok {
		version = fmt.Sprint(number)
	}
	major, _, _ := strings.Cut(as[string](version), ".")
	return major
}

// addPath adds the operations of one entry of paths.
func (d *Document) addPath(root object, path string, value any, bases []string) {
	if strings.HasPrefix(path, "x-") {
		return
	}
	if !isPath(path) {
		d.gaps = append(d.gaps, fmt.Sprintf("%.80q, which is no path", path))
		return
	}
	item, unresolved := resolve(root, as[object](value))
	bases = d.basesOf(item, bases)
	if unresolved != "" {
		d.unread = append(d.unread, operation{policy.AnyMethod, d.spellOut(root, path, item), bases, behindReference})
		d.gaps = append(d.gaps, fmt.Sprintf("%s, which refers to %.200s", path, unresolved))
	}
	if _, ok := item[amazonAnyMethod]; ok {
		d.addUnread(d.spellOut(root, path, item), bases, amazonAnyMethod)
	}
	add := func(method string, value any) {
		fields := as[object](value)
		o := operation{method: strings.ToUpper(method), path: d.spellOut(root, path, item, fields), bases: d.basesOf(fields, bases)}
		d.operations = append(d.operations, o)
	}
	for _, method := range methods {
		if value, ok := item[method]; ok {
			add(method, value)
		}
	}
	others := as[object](item["additionalOperations"])
	for _, method := range slices.Sorted(maps.Keys(others)) {
		add(method, others[method])
	}
}

func isPath(text string) bool { return strings.HasPrefix(text, "/") && len(text) <= maxPath }

// addUnread adds a path that has operations in a vendor's extension.
func (d *Document) addUnread(path string, bases []string, extension string) {
	d.unread = append(d.unread, operation{policy.AnyMethod, path, bases, extension})
	d.gaps = append(d.gaps, path+", which uses "+extension)
}

// resolve returns the fields of a path item, merged with those of the items that it refers to. unresolved is the reference that
// it cannot follow, if any.
func resolve(root, item object) (fields object, unresolved string) {
	fields = make(object)
	for range maxReferences {
		for _, name := range slices.Concat(methods, []string{"servers", "parameters", "additionalOperations", amazonAnyMethod}) {
			if value, ok := item[name]; ok && fields[name] == nil {
				fields[name] = value
			}
		}
		unresolved = as[string](item["$ref"])
		item = lookUp(root, unresolved)
		if item == nil {
			break
		}
	}
	return fields, unresolved
}

// lookUp returns the object that a reference names inside the document, or nil.
func lookUp(root object, reference string) object {
	pointer, isLocal := strings.CutPrefix(reference, "#/")
	if !isLocal || len(pointer) > maxPath {
		return nil
	}
	if decoded, err := url.PathUnescape(pointer); err == nil {
		pointer = decoded
	}
	for name := range strings.SplitSeq(pointer, "/") {
		root = as[object](root[pointerEscapes.Replace(name)])
	}
	return root
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

package openapi

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// maxServers bounds the URLs of one list of servers, with all values of their variables.
const maxServers = 64

// placeholder matches a parameter of a path, or a variable of a server's URL.
var placeholder = regexp.MustCompile(`\{[^{}/]*\}`)

// basesOf returns the paths of the servers of a document, a path or an operation. Without servers it returns inherited.
func (d *Document) basesOf(owner object, inherited []string) (bases []string) {
	if d.urlBytes > maxURLBytes { // The document will be refused.
		return inherited
	}
	var urls []string
	for _, server := range as[[]any](owner["servers"]) {
		urls = append(urls, urlsOf(as[object](server))...)
		if len(urls) > maxServers {
			urls = urls[:maxServers]
			d.gaps = append(d.gaps, fmt.Sprintf("servers after the first %d of a list", maxServers))
			break
		}
	}
	for _, url := range urls {
		d.urlBytes += len(url)
		if isRelative(url) && len(d.relative) < maxServers && !slices.Contains(d.relative, url) {
			d.relative = append(d.relative, url)
		}
		if base := pathOf(url); !slices.Contains(bases, base) {
			bases = append(bases, base)
		}
	}
	if bases == nil {
		return inherited
	}
	return bases
}

// urlsOf returns the URL of a server with the values of its variables, the defaults first. It stops after maxServers+1.
func urlsOf(server object) []string {
	template := clip(as[string](server["url"]))
	urls := []string{template}
	for _, name := range placeholder.FindAllString(template, 8) {
		variable := as[object](as[object](server["variables"])[strings.Trim(name, "{}")])
		choices := as[[]any](variable["enum"])
		choices = choices[:min(len(choices), maxServers)]
		bringsPath := slices.ContainsFunc(choices, func(choice any) bool { return strings.Contains(clip(as[string](choice)), "/") })
		if !bringsPath && !strings.Contains(pathOf(template), name) { // the host does not matter
			choices = nil
		}
		var filled []string
		for _, value := range slices.Concat([]any{variable["default"]}, choices) {
			text, ok := value.(string)
			for i := 0; ok && i < len(urls) && len(filled) <= maxServers; i++ {
				filled = append(filled, strings.Replace(urls[i], name, clip(text), 1))
			}
		}
		if filled != nil {
			urls = filled
		}
	}
	return urls
}

// rebase returns the operations with these paths in place of those of their servers, if there are any.
func rebase(operations []operation, paths []string) []operation {
	if len(paths) == 0 {
		return operations
	}
	var bases []string
	for _, path := range paths {
		bases = append(bases, strings.TrimRight(path, "/"))
	}
	operations = slices.Clone(operations)
	for i := range operations {
		operations[i].bases = bases
	}
	return operations
}

func clip(text string) string { return text[:min(len(text), maxPath)] }

// isRelative reports whether a URL is relative to that of the document, as v1.0 and ./v2 are. So is example.org/v2, although its
// author has probably left out the scheme.
func isRelative(url string) bool {
	first, _, _ := strings.Cut(url, "/")
	return first != "" && !strings.ContainsAny(first, ":{") && !ipv4.MatchString(first)
}

var (
	ipv4 = regexp.MustCompile(`^\d+(\.\d+){3}$`)
	// domain matches a top-level domain, but no version such as v1.0.
	domain = regexp.MustCompile(`\.([A-Za-z]{2,}|xn--[\w-]+)\.?$`)
)

// beginsPath reports whether the first segment of a URL without a scheme belongs to its path. A host does not, and neither do "."
// and "..".
func beginsPath(first string) bool {
	isHost := strings.Contains(first, ":") || ipv4.MatchString(first) || domain.MatchString(first)
	return !isHost && strings.Trim(first, ".") != ""
}

// pathOf returns the path of a URL, without a final slash. The URL may be relative, or lack its scheme.
func pathOf(url string) string {
	url = clip(url)
	if _, rest, hasHost := strings.Cut(url, "//"); hasHost {
		_, url, _ = strings.Cut(rest, "/")
	} else if first, rest, _ := strings.Cut(url, "/"); !beginsPath(first) {
		url = rest
	}
	return strings.TrimSuffix("/"+strings.Trim(url, "/"), "/")
}

package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"
)

// domainDocument returns the value of the first document of a domain's file, or nil after an error.
func (r *reader) domainDocument(source []byte) *value {
	document := r.parseDomain(source)
	if document == nil {
		return nil
	}
	return (&expander{reader: r}).root(document)
}

// parseDomain returns the first document of a domain's file, with its aliases not expanded. It returns nil after an error.
//
// Such a file may use all syntax that gopkg.in/yaml.v2 accepts, as in envoyproxy/ratelimit. Version 3 of the library accepts the
// same syntax, but version 4 is stricter.
func (r *reader) parseDomain(source []byte) *yaml.Node {
	if !r.fits(source) {
		return nil
	}
	decoder := yaml.NewDecoder(bytes.NewReader(source))
	var first, second yaml.Node
	if err := decoder.Decode(&first); err != nil && !errors.Is(err, io.EOF) {
		line, message := 1, strings.TrimPrefix(err.Error(), "yaml: ")
		if _, err := fmt.Sscanf(message, "line %d:", &line); err == nil {
			_, message, _ = strings.Cut(message, ": ")
		}
		r.addSyntax(line, message, "check indentation, brackets and quotes from here on")
		return nil
	}
	if len(first.Content) == 0 {
		r.addError(1, "the file is empty; write at least domain: shop, or remove it")
		return nil
	}
	if decoder.Decode(&second) == nil && len(second.Content) > 0 && second.Content[0].Kind == yaml.MappingNode {
		r.warn(second.Line, "only the first YAML document has an effect; move the others to their own files")
	}
	return &first
}

// scalar returns the meaning of a scalar in YAML 1.1. Dates remain text.
func (e *expander) scalar(n *yaml.Node) any {
	if n.Style == 0 || n.ShortTag() == "!!bool" {
		switch n.Value {
		case "y", "Y", "yes", "Yes", "YES", "on", "On", "ON":
			return true
		case "n", "N", "no", "No", "NO", "off", "Off", "OFF":
			return false
		}
	}
	var scalar any
	if n.Decode(&scalar) != nil {
		e.addError(n.Line, "%q does not fit its tag; remove the tag", n.Value)
	}
	switch scalar := scalar.(type) {
	case nil, string, bool, int64, float64:
		return scalar
	case int:
		return int64(scalar)
	case uint64:
		return float64(scalar)
	}
	return n.Value
}

package openapi

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// spanSuffix ends a parameter that spans segments: its values can have any number of them. A route spells that in the same way.
const spanSuffix = "...}"

var (
	// parameter matches a parameter of a path, also with a template, such as {name=projects/*}.
	parameter = regexp.MustCompile(`\{[^{}]*\}`)
	// spanningName matches the ways in which AWS, Google and several frameworks name a parameter that spans segments.
	spanningName  = regexp.MustCompile(`^[+*]+|([+*]|\.\.\.|:path|:\.[*+])$`)
	fixedTemplate = regexp.MustCompile(`^([\w-]+|\*)(/([\w-]+|\*))+$`)
	negatedClass  = regexp.MustCompile(`\[\^[^\]]*\]`)
)

// maxParameters bounds the parameters that are read from one list, because aliases can repeat that list for each operation.
const maxParameters = 256

// spellOut rewrites the parameters of a path that span segments. A parameter with a fixed form is replaced by its segments, such
// as shelves/{parent}. Any other gets spanSuffix. The owners, a path item and its operation, declare the parameters.
func (d *Document) spellOut(root object, path string, owners ...object) string {
	declared, unresolved := pathParameters(root, owners)
	return clip(parameter.ReplaceAllStringFunc(path, func(written string) string {
		name, template, hasTemplate := strings.Cut(strings.Trim(written, "{}"), "=")
		if !hasTemplate {
			if declared[name] == nil {
				d.unresolved = cmp.Or(d.unresolved, unresolved)
			}
			template = templateOf(declared[name], d.patternsOf(root, declared[name]))
		}
		switch {
		case fixedTemplate.MatchString(template):
			return strings.ReplaceAll(template, "*", "{"+name+"}")
		case template == "**", strings.Contains(template, "/"), spanningName.MatchString(name):
			return "{" + spanningName.ReplaceAllString(name, "") + spanSuffix
		}
		return written
	}))
}

// pathParameters returns the declarations of the owners' path parameters by name, and a reference that it cannot follow. The last
// owner's declaration wins.
func pathParameters(root object, owners []object) (declared map[string]object, unresolved string) {
	declared = make(map[string]object)
	for _, owner := range owners {
		list := as[[]any](owner["parameters"])
		for _, value := range list[:min(len(list), maxParameters)] {
			p := follow(root, as[object](value))
			unresolved = cmp.Or(unresolved, as[string](p["$ref"]))
			if as[string](p["in"]) == "path" {
				declared[as[string](p["name"])] = p
			}
		}
	}
	return declared, unresolved
}

// follow returns the object at the end of local references.
func follow(root, o object) object {
	for range maxReferences {
		next := lookUp(root, as[string](o["$ref"]))
		if next == nil {
			break
		}
		o = next
	}
	return o
}

// maxSchemas bounds the schemas that are read for one parameter, because schemas can refer to each other.
const maxSchemas = 32

// patternsOf returns the patterns of a parameter, of its schema, and of the schemas that this refers to or combines.
func (d *Document) patternsOf(root, declaration object) (patterns []string) {
	schemas := []any{declaration, declaration["schema"]}
	for i := 0; i < min(len(schemas), maxSchemas); i++ {
		schema := as[object](schemas[i])
		if pattern := as[string](schema["pattern"]); pattern != "" {
			patterns = append(patterns, strings.Trim(clip(pattern), "^$"))
		}
		reference := as[string](schema["$ref"])
		if next := lookUp(root, reference); next != nil {
			schemas = append(schemas, next)
		} else {
			d.unresolved = cmp.Or(d.unresolved, reference)
		}
		for _, field := range []string{"allOf", "anyOf", "oneOf"} {
			list := as[[]any](schema[field])
			if len(list) > 1 && field != "allOf" {
				patterns = append(patterns, "") // no single alternative gives the form of all values
			}
			schemas = append(schemas, list[:min(len(list), maxSchemas)]...)
		}
	}
	return patterns
}

// templateOf returns the form of a parameter's values, in which * is one segment and ** are any number.
func templateOf(declaration object, patterns []string) string {
	for _, pattern := range patterns {
		if template := strings.ReplaceAll(pattern, "[^/]+", "*"); len(patterns) == 1 && fixedTemplate.MatchString(template) {
			return template
		}
		hasSlash := strings.Contains(negatedClass.ReplaceAllString(pattern, ""), "/")
		if hasSlash || pattern == ".+" || pattern == ".*" {
			return "**"
		}
	}
	for _, field := range []string{"x-multi-segment", "x-ms-skip-url-encoding", "allowReserved"} {
		if as[bool](declaration[field]) || as[string](declaration[field]) == "true" { // JSON yields a boolean, and YAML a string.
			return "**"
		}
	}
	return "*"
}

func spans(text string) bool { return strings.Contains(text, spanSuffix) }

// widen returns the target with n more segments in its spanning parameter. Several such parameters, and the
// segments between them, count as one.
func (t target) widen(n int) target {
	first := slices.IndexFunc(t.segments, spans)
	if first < 0 {
		return t
	}
	last := len(t.segments) - 1
	for !spans(t.segments[last]) {
		last--
	}
	t.segments = slices.Concat(t.segments[:first], slices.Repeat([]string{"{}"}, last-first+n), t.segments[last:])
	return t
}

// widths returns the targets with up to n more segments in their spanning parameters.
func widths(targets []target, n int) (all []target) {
	for _, t := range targets {
		all = append(all, t)
		for i := 1; i <= n && spans(t.path); i++ {
			all = append(all, t.widen(i))
		}
	}
	return all
}

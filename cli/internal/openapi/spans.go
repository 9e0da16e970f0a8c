package openapi

import (
	"regexp"
	"slices"
	"strings"
)

// spanMark ends a parameter whose values can have any number of segments, as in a route.
const spanMark = "...}"

var (
	// parameter also matches one with a template, such as {name=projects/*}.
	parameter = regexp.MustCompile(`\{[^{}]*\}`)
	// spanningName matches the spellings of AWS, Google and several frameworks.
	spanningName  = regexp.MustCompile(`^[+*]+|([+*]|\.\.\.|:path|:\.[*+])$`)
	fixedTemplate = regexp.MustCompile(`^([\w-]+|\*)(/([\w-]+|\*))+$`)
	negatedClass  = regexp.MustCompile(`\[\^[^\]]*\]`)
)

// maxParameters bounds what is read of one list, which aliases can repeat for each operation.
const maxParameters = 256

// spellOut rewrites the parameters of a path that span segments. One of a fixed form becomes its segments, such as
// shelves/{parent}. Any other gets spanMark. The owners, a path and its operation, declare the parameters.
func spellOut(root object, path string, owners ...object) string {
	declared := pathParameters(root, owners)
	return clip(parameter.ReplaceAllStringFunc(path, func(written string) string {
		name, template, hasTemplate := strings.Cut(strings.Trim(written, "{}"), "=")
		if !hasTemplate {
			template = templateOf(declared[name])
		}
		switch {
		case fixedTemplate.MatchString(template):
			return strings.ReplaceAll(template, "*", "{"+name+"}")
		case template == "**", strings.Contains(template, "/"), spanningName.MatchString(name):
			return "{" + spanningName.ReplaceAllString(name, "") + spanMark
		}
		return written
	}))
}

// pathParameters returns the declarations by name. The last owner wins.
func pathParameters(root object, owners []object) map[string]object {
	declared := make(map[string]object)
	for _, owner := range owners {
		list := as[[]any](owner["parameters"])
		for _, value := range list[:min(len(list), maxParameters)] {
			if p := follow(root, as[object](value)); as[string](p["in"]) == "path" {
				declared[as[string](p["name"])] = p
			}
		}
	}
	return declared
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

// templateOf returns the form of a parameter's values, in which * is one segment and ** are any number.
func templateOf(declaration object) string {
	pattern := as[string](declaration["pattern"])
	if schema := as[object](declaration["schema"]); schema != nil {
		pattern = as[string](schema["pattern"])
	}
	pattern = strings.Trim(clip(pattern), "^$")
	if template := strings.ReplaceAll(pattern, "[^/]+", "*"); fixedTemplate.MatchString(template) {
		return template
	}
	hasSlash := strings.Contains(negatedClass.ReplaceAllString(pattern, ""), "/")
	if hasSlash || pattern == ".+" || pattern == ".*" {
		return "**"
	}
	for _, field := range []string{"x-multi-segment", "x-ms-skip-url-encoding", "allowReserved"} {
		if as[bool](declaration[field]) || as[string](declaration[field]) == "true" { // JSON, YAML
			return "**"
		}
	}
	return "*"
}

func spans(text string) bool { return strings.Contains(text, spanMark) }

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

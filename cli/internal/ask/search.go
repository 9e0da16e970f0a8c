package ask

import (
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// search holds the flags that select refusals by their bucket, whoever the caller is.
type search struct {
	Param      map[string]string `help:"Value of the key part params.NAME; repeatable." env:"-" mapsep:"none" placeholder:"NAME=VALUE" group:"Instead of a caller:"`
	KeyStdin   bool              `help:"Read an API key of weir proxy from standard input, as --param key=ITS_HASH." env:"-" group:"Instead of a caller:"`
	Descriptor map[string]string `help:"Entry of an Envoy descriptor; repeatable." env:"-" mapsep:"none" placeholder:"KEY=VALUE" group:"Instead of a caller:"`
	Key        string            `help:"Key of /v1/check." env:"-" placeholder:"KEY" group:"Instead of a caller:"`
	Namespace  string            `help:"With --key: only the checks of this namespace; those of all if not given." env:"-" placeholder:"NAME" group:"Instead of a caller:"`
	Bucket     string            `help:"Bucket, as weir top names it." env:"-" placeholder:"NAME" group:"Instead of a caller:"`
}

// params returns the params together with the descriptor's entries, because nodes do not distinguish them.
func (s *search) params() map[string]string {
	all := make(map[string]string)
	maps.Copy(all, s.Param)
	maps.Copy(all, s.Descriptor)
	return all
}

// validateNamespace returns an error if --namespace is malformed, or has no key to narrow.
func (s *search) validateNamespace() error {
	if s.Namespace != "" && s.Key == "" {
		return errors.New("--namespace is only for --key; callers belong to all namespaces, and a bucket is named as in --bucket shop/user")
	}
	return validateNamespace(s.Namespace)
}

// label returns the search as the subject of a sentence, or "" if no flag is given.
func (s *search) label() string {
	var words []string
	if s.Bucket != "" {
		words = append(words, "Bucket "+printable(s.Bucket))
	}
	if s.Key != "" {
		words = append(words, "Key "+printable(s.Key))
	}
	if params := describeParams(s.params()); params != "" {
		words = append(words, params)
	}
	if s.Namespace != "" {
		return strings.Join(words, " for ") + " in " + s.Namespace
	}
	return strings.Join(words, " for ")
}

func describeParams(params map[string]string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(params)) {
		pairs = append(pairs, name+"="+params[name])
	}
	return printable(strings.Join(pairs, ", "))
}

// describeQuery decodes the params of an answer, which have the form of a URL's query.
func describeQuery(query string) string {
	text, err := url.QueryUnescape(strings.ReplaceAll(query, "&", ", "))
	if err != nil {
		return query
	}
	return text
}

package fastjson

import (
	"encoding/json/jsontext"
	"strings"
	"testing"
)

func TestFieldPath(t *testing.T) {
	for pointer, want := range map[jsontext.Pointer]string{
		"":                     "",
		"/caller":              "caller",
		"/caller/flags/2":      "caller.flags[2]",
		"/caller/flags/12/3":   "caller.flags[12][3]",
		"/params/a~1b~0c":      "params.a/b~c",
		"/params/1a":           "params.1a",
		"/params/-1":           "params.-1",
		"/a/b/c/d/e/f/g/h":     "a.b.c.d.e.f.g.h",
		"/a/b/c/d/e/f/g/h/i":   "a.b.c.d.e.f.g.h…",
		"/a/b/c/d/e/f/g/h/i/j": "a.b.c.d.e.f.g.h…",
		jsontext.Pointer("/" + strings.Repeat("x", 512)):   strings.Repeat("x", 512),
		jsontext.Pointer("/" + strings.Repeat("x", 513)):   "…",
		jsontext.Pointer("/a/" + strings.Repeat("x", 512)): "a…",
	} {
		if got := fieldPath(pointer); got != want {
			t.Errorf("%q: %q, not %q", pointer, got, want)
		}
	}
}

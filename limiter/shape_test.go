package limiter

import (
	"strings"
	"testing"
	"unicode"

	"weir/policy"
)

func unlistedItem(route, method, path string) *Item {
	return &Item{Request: &policy.Request{Method: method, Path: path}, plan: policy.Plan{Route: route}}
}

func TestShapeHidesIDsAndSecrets(t *testing.T) {
	for _, tt := range []struct{ route, method, path, want string }{
		{"GET /users/:userId/keys/{id}", "", "", "GET /users/:userId/keys/{id}"},
		{"chat.postMessage", "", "", "chat.postMessage"},
		{"GET /users/7/reset/f81d4fae?token=abc", "", "", "GET /users/*/reset/*"},
		{"GET /users/ann@example.com", "", "", "GET /users/*"},
		{"*", "GET", "/", "GET /"},
		{"*", "GET", "/api/v1/users/anna/api/secret?token=abc", "GET /api/v1/users/*/*/*"},
		{"*", "POST", "/aBxYz/anna", "POST /*/*"},
		{"*", "\x1b[2J", "/\xff", "* /*"},
	} {
		item, room := unlistedItem(tt.route, tt.method, tt.path), make([]byte, 0, 256)
		same(t, tt.route+tt.path, string(item.appendShape(nil)), tt.want)
		same(t, "allocations", testing.AllocsPerRun(1, func() { item.appendShape(room) }), 0)
	}
}

func FuzzShapeIsShortASCII(f *testing.F) {
	f.Add("GET "+strings.Repeat("/word", 500), "", "")
	f.Add("*", "GET", strings.Repeat("/", 500)+"ä")
	f.Fuzz(func(t *testing.T, route, method, path string) {
		shape := string(unlistedItem(route, method, path).appendShape(nil))
		if len(shape) > maxShape+maxWord || strings.ContainsFunc(shape, func(c rune) bool { return c < ' ' || c >= unicode.MaxASCII }) {
			t.Errorf("shape %q", shape)
		}
	})
}

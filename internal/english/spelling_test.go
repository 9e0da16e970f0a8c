package english

import "testing"

func TestDidYouMeanLeadsToTheNamesInNamespaces(t *testing.T) {
	known := []string{"users", "shop/user", "blog/user", "shop/cart", "a/login", "b/login", "c/login", "d/login", "shop/cart"}
	for name, want := range map[string]string{
		"user":     `; did you mean "blog/user" or "shop/user"?`,
		"cart":     `; did you mean "shop/cart"?`,
		"login":    `; did you mean "a/login", "b/login", "c/login" or that of another namespace?`,
		"shop/usr": `; did you mean "shop/user"?`,
		"shop":     "",
	} {
		if got := DidYouMean(name, known); got != want {
			t.Errorf("DidYouMean(%q) = %q, want %q", name, got, want)
		}
	}
}

func TestClosestFindsTheNameThatWasMeant(t *testing.T) {
	known := []string{"replicas", "name", "join", "join-timeout"}
	for name, want := range map[string]string{
		"replica":      "replicas",
		"repilcas":     "replicas",
		"join-timout":  "join-timeout",
		"jion":         "", // two of four letters differ
		"nam":          "name",
		"":             "",
		"user":         "",
		"something":    "",
		"join_timeout": "join-timeout",
	} {
		if got := Closest(name, known); got != want {
			t.Errorf("Closest(%q) = %q, want %q", name, got, want)
		}
	}
}

package english

import "testing"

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

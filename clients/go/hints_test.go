package weir

import (
	"net/http"
	"strings"
	"testing"
)

func TestSingleRequestsFollowHints(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		var owner, broken, asked string
		for _, name := range []string{"a", "b", "c"} {
			w.serve(name, func(rw http.ResponseWriter, r *http.Request) {
				if asked += name; name != owner {
					rw.Header().Set("Weir-Hop", name+" "+owner)
				}
				if name == broken {
					rw.WriteHeader(http.StatusInternalServerError)
				}
				allowAll(rw, r)
			})
		}
		c := w.client(Config{}, "a", "b", "c")
		ask := func() string {
			asked = ""
			for range 6 {
				if d, err := c.Decide(t.Context(), Request{Route: "GET /", Caller: Caller{Account: "7"}}); err != nil || d.Away {
					t.Fatal(d, err)
				}
			}
			return asked
		}
		owner = "stranger"
		same(t, "calls at b while the owner is not configured", strings.Count(ask(), "b"), 2)
		owner = "b"
		same(t, "after a hint", ask()[2:], "bbbb")
		owner = "c"
		same(t, "after a move", ask(), "bccccc")
		broken = "c"
		same(t, "calls at a failed owner", strings.Count(ask(), "c"), 1)
	})
}

package weir

import (
	"fmt"
	"net/http"
	"testing"
)

func TestNewTokenAppliesToTakesAndRefunds(t *testing.T) {
	for _, own := range []bool{false, true} {
		simulate(t, func(t *testing.T, w *world) {
			w.ownHTTPClient = own
			var sent []string
			w.serve("a", func(rw http.ResponseWriter, r *http.Request) {
				sent = append(sent, r.Header.Get("Authorization"))
				answerEach(func(string) string { return refundableJSON })(rw, r)
			})
			client := w.client(Config{Token: "old"}, "a")
			transport := client.http.Load()
			permit, err := client.Acquire(t.Context(), request)
			same(t, "take", err, nil)
			same(t, "a valid token", client.SetCredentials("new\n", nil), nil)
			same(t, "an invalid one is refused", client.SetCredentials("a\nb", nil) != nil, true)
			client.http.Store(transport) // it dials the simulated network
			permit.Finish(500)
			client.Decide(t.Context(), request)
			same(t, "tokens", fmt.Sprint(sent), "[Bearer old Bearer new Bearer new]")
		})
	}
}

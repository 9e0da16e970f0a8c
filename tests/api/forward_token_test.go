package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/node/daemon"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
)

// Envoy Gateway cannot add a token, and passes on the Authorization header of its client.
func TestForwardAuthAloneWaivesItsToken(t *testing.T) {
	t.Parallel()
	for noToken, want := range map[bool]string{false: "[401 401 401]", true: "[200 401 401]"} {
		p := nodetest.NewCredentials(t)
		c := nodetest.Start(t, 1, nodetest.DefaultPolicy(t), testclock.New(), func(c *daemon.Config) {
			c.Credentials.Tokens = p.Path("tokens")
			c.ForwardAuth = true
			c.ForwardAuthNoToken = noToken
		})
		var got []int
		for _, path := range []string{"/v1/forward-auth/items/1", "/v1/decide", "/v1/check"} {
			request, err := http.NewRequest(http.MethodPost, "http://"+c.Nodes[0].Self().HTTP+path, strings.NewReader(""))
			if err != nil {
				t.Fatal(err)
			}
			request.Close = true
			request.Header.Set("Authorization", "Bearer token-of-the-api-client")
			request.Header.Set("X-Forwarded-For", "192.0.2.1")
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			got = append(got, response.StatusCode)
		}
		same(t, fmt.Sprint("waived: ", noToken), fmt.Sprint(got), want)
	}
}

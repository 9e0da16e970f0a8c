package ask

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCommandsNameTheirProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		if r.URL.Path == "/node" {
			fmt.Fprint(w, `{"detail":"wrong role"}`)
		}
	}))
	defer proxy.Close()
	host := proxy.Listener.Addr().String()
	findProxy = http.ProxyURL(&url.URL{Scheme: "http", Host: host, User: url.UserPassword("ann", "secret")})
	defer func() { findProxy = http.ProxyFromEnvironment }()

	a := Access{TokenFile: filepath.Join(t.TempDir(), "token")}
	if err := os.WriteFile(a.TokenFile, []byte(strings.Repeat("t", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	a.WarnTo(&out)
	ask := func(scheme, path string) {
		_, err := a.send(scheme+"://weir.invalid", path, nil, "admin")
		fmt.Fprintln(&out, err)
	}
	ask("https", "/")
	ask("http", "/node")
	ask("http", "/")
	proxy.Close()
	ask("http", "/")

	const want = `https://weir.invalid: Forbidden; to bypass the proxy HOST of HTTPS_PROXY, add weir.invalid to NO_PROXY
weir: warning: the token goes through the proxy HOST of HTTP_PROXY in plain text; use https, or add weir.invalid to NO_PROXY
http://weir.invalid: HTTP 403: wrong role
http://weir.invalid: HTTP 403; to bypass the proxy HOST of HTTP_PROXY, add weir.invalid to NO_PROXY
http://weir.invalid: cannot connect to the proxy; to bypass the proxy HOST of HTTP_PROXY, add weir.invalid to NO_PROXY
`
	if got := strings.ReplaceAll(out.String(), host, "HOST"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

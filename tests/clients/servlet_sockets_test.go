package clients

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestServletFilterCountsHandshakesInPlainTomcat(t *testing.T) {
	effort.Gate(t)
	needs(t, "java", "javac", "mvn")
	t.Parallel()
	const page = "../../docs/frameworks/java.md"
	const authentication = `<filter><filter-name>users</filter-name><filter-class>Sockets$Authentication</filter-class></filter>
<filter-mapping><filter-name>users</filter-name><url-pattern>/*</url-pattern></filter-mapping>`
	registration := nodetest.Block(t, page, "registration")
	withoutMapping, _, _ := strings.Cut(registration, "filter.addMapping")
	for name, c := range map[string]struct{ code, filters, want string }{
		"mapped in code":    {registration, "", "[101 101 429 429]"},
		"mapped in web.xml": {withoutMapping, authentication + nodetest.Block(t, page, "web.xml"), "[101 101 429 101]"},
	} {
		t.Run(name, func(t *testing.T) {
			weir := newFilterProxy(t, "version: 1\nbuckets: {chat: {limit: 2, window: 1h}}\nroutes: {GET /chat: [chat]}")
			code := strings.NewReplacer("http://127.0.0.1:8080", weir.URL, "300", "60_000").Replace(c.code)
			chat := startSockets(t, code, c.filters) + "/chat"
			var statuses []int
			for _, user := range []string{"ann", "ann", "ann", "bob"} {
				statuses = append(statuses, shakeHandsAs(t, user, chat))
			}
			same(t, "handshakes", fmt.Sprint(statuses), c.want)
		})
	}
}

// startSockets runs testdata/servlet/Sockets.java with code for its listener and filters for its web.xml, and returns its URL.
func startSockets(t *testing.T, code, filters string) string {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "WEB-INF"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"Sockets.java":    strings.Replace(nodetest.ReadFile(t, "testdata/servlet/Sockets.java"), "// REGISTRATION", code, 1),
		"WEB-INF/web.xml": "<web-app><listener><listener-class>Sockets</listener-class></listener>" + filters + "</web-app>",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	classPath := compileFilter(t, servletExample+"/pom.xml", filepath.Join(dir, "Sockets.java"))
	line := slices.Concat([]string{"java"}, quickJVM, []string{"-cp", classPath, "Sockets", dir})
	tomcat := nodetest.RunLine(t, []string{"WEIR_TOKEN=" + servletToken}, line...)
	eventually(t, "Tomcat prints its port", func() bool { return strings.HasSuffix(tomcat.Stdout.String(), "\n") })
	return "http://127.0.0.1:" + strings.TrimSpace(tomcat.Stdout.String())
}

func shakeHandsAs(t *testing.T, user, url string) (status int) {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header = http.Header{
		"User": {user}, "Connection": {"Upgrade"}, "Upgrade": {"websocket"},
		"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"AAAAAAAAAAAAAAAAAAAAAA=="},
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

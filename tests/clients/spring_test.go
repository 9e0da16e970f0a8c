package clients

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

const javaPage = docs + "frameworks/java.md"

// A request for /quota holds a slot, so that its release tells the test that the filter has finished.
const springPolicy = `version: 1
mode: all
buckets:
  two: {limit: 2, window: 1h}
  four: {limit: 4, window: 1h}
  own: {limit: 4, window: 1h, key: [account]}
  address: {limit: 2, window: 1h, key: [ip]}
  one: {limit: 1, hold: 1h}
  brief: {limit: 1, hold: 600ms}
  paid: {limit: 1, period: month, refund_on: [200]}
  quota: {limit: 1, period: month, refund_on: [5xx]}
  members: {limit: 1, period: month, refund_on: [401, 403]}
routes:
  POST /login: [two]
  POST /shop/app/login: [two]
  GET /shop/app/token: [two]
  GET /four: [four]
  PUT /four: [own]
  ANY /cross-origin: [address]
  GET /slot: [one]
  GET /job/:kind: [one]
  GET /stream/:kind/:name: [brief, paid]
  GET /paid: [paid]
  POST /quota/:kind: [one, quota]
  PUT /quota/:kind: [members]
  "*": []
`

func TestSpringBoot(t *testing.T) {
	effort.Gate(t)
	t.Parallel()
	needs(t, "java", "javac", "mvn")
	weir := newFilterProxy(t, springPolicy)
	dead := "http://" + nodetest.NewLoopback(t).At(1, 8080)
	settings := map[string]string{
		"weir.nodes": weir.URL, "weir.token": servletToken, "weir.timeout": "1m", "weir.when-away": "closed",
		"server.http2.enabled": "true", "shop.dead": dead,
		"spring.autoconfigure.exclude": "org.springframework.boot.jetty.autoconfigure.servlet.JettyServletWebServerAutoConfiguration," +
			"org.springframework.boot.jetty.autoconfigure.actuate.web.server.JettyServletManagementContextAutoConfiguration",
	}
	const native = "Set server.forward-headers-strategy=native"
	mistakes := map[string]string{
		"server.forward-headers-strategy=framework": native,
		"shop.forwarded=bean":                       native,
		"shop.forwarded=registration":               native,
		"shop.forwarded=chain":                      native,
		"weir.nodes=":                               "set weir.nodes",
		"weir.nodes=weir:8080":                      "weir.nodes has weir:8080",
		"weir.when-away=":                           "set weir.when-away",
		"weir.timeout=0":                            "weir.timeout must be",
		"weir.login-paths=":                         "weir.login-paths is empty",
		"weir.login-paths=signin":                   "weir.login-paths has signin",
		"weir.login-path=/signin":                   "[weir.login-path] were left unbound",
	}
	const (
		plain = "shop.own-filter=false"
		twice = "shop.own-filter=true"
		cors  = "shop.cors=true"
		moved = "server.servlet.context-path=/shop spring.mvc.servlet.path=/app spring.security.filter.order=-200 " +
			"shop.login=/app/login weir.login-paths=/login,/shop/*/token"
	)
	managementPort, _, _ := strings.Cut(nodetest.Block(t, javaPage, "health-checks"), "=")
	jetty := "spring.autoconfigure.exclude=org.springframework.boot.tomcat.autoconfigure.servlet.TomcatServletWebServerAutoConfiguration " +
		"weir.nodes=" + weir.URL + "," + weir.URL + "," + weir.URL
	open := "weir.when-away=open weir.nodes=" + dead
	closed := "weir.nodes=" + dead + " management.server.address=127.0.0.1 " + managementPort + "=0"

	// These variants lack the manual's line for a proxy.
	noStrategy := "spring.config.location=" + tempFile(t, "application.properties", nodetest.Block(t, javaPage, "application.properties"))
	kubernetes := noStrategy + " spring.main.cloud-platform=kubernetes"
	const trusts = " unasked, so visitors could evade weir's limits with a forged address. Set server.forward-headers-strategy to none "
	mistakes[kubernetes+" "+jetty] = "On KUBERNETES, Spring Boot trusts X-Forwarded-For" + trusts
	mistakes[kubernetes+" spring.main.lazy-initialization=true"] = "On KUBERNETES, Spring Boot trusts X-Forwarded-For" + trusts
	mistakes[noStrategy+" DYNO=web.1 server.forward-headers-strategy="] = "On HEROKU, Spring Boot trusts X-Forwarded-For" + trusts
	noCloud := noStrategy + " " + jetty
	cloudOff := noStrategy + " DYNO=web.1 spring.main.cloud-platform=none"
	direct := kubernetes + " server.forwardHeadersStrategy=none " + jetty
	proxied := "spring.main.cloud-platform=kubernetes"
	proxiedByNewName := kubernetes + " server.request.header.forwarded.strategy=web-server"

	variants := []string{plain, twice, cors, jetty, moved, open, closed, noCloud, cloudOff, direct, proxied, proxiedByNewName}
	variants = slices.AppendSeq(variants, maps.Keys(mistakes))
	started := startSpring(t, settings, variants)
	visitors := 0
	visit := func(t *testing.T, variant string) *springVisitor {
		port, _, _ := strings.Cut(started[variant], " ")
		if _, err := strconv.Atoi(port); err != nil {
			t.Fatalf("the application with %s has not started: %s", variant, started[variant])
		}
		visitors++
		return &springVisitor{t: t, host: "127.0.0.1:" + port, id: visitors, password: "right"}
	}

	t.Run("limits wrong passwords at the form", func(t *testing.T) {
		for _, path := range []string{"/login", "/%6cogin", "/login/", "/login?x"} {
			v := visit(t, plain)
			same(t, path, v.guess(path, 3), "/login?error /login?error 429")
		}
		const wrong = "/shop/login?error "
		same(t, "with other paths and another order", visit(t, moved).guess("/shop/app/login", 3), wrong+wrong+"429")
	})

	t.Run("limits wrong passwords by HTTP Basic at a listed path", func(t *testing.T) {
		v := visit(t, moved)
		v.password = "wrong"
		same(t, "statuses", v.repeat("GET /shop/app/token", 3), "401 401 429")
	})

	t.Run("counts each user of one address alone, and once", func(t *testing.T) {
		for _, variant := range []string{plain, twice} {
			v := visit(t, variant)
			for _, v.user = range []string{"ann", "bob"} {
				same(t, variant+" requests", v.repeat("GET /four", 5), "200 200 200 200 429")
				same(t, variant+" one slot", v.repeat("GET /slot", 2), "200 200")
			}
		}
	})

	t.Run("counts a principal without a name", func(t *testing.T) {
		const advice = " until it implements UserDetails, or java.security.Principal with the user's ID as its name"
		for token, account := range map[string]string{
			"entity:ann":    "",
			"described:ann": "",
			"record:ann":    fmt.Sprintf("%x", sha256.Sum256([]byte("Member[name=ann, password=secret]"))),
			"claims:ann":    fmt.Sprintf("%x", sha256.Sum256([]byte("{sub=ann}"))),
		} {
			v := visit(t, plain)
			v.token = token
			same(t, token, v.repeat("GET /four", 5), "200 200 200 200 429")
			same(t, token+" is sent as", weir.lastAccount(t), account)
		}
		v := visit(t, plain)
		v.token = "entity:ann"
		same(t, "under key: [account]", v.repeat("PUT /four", 1), "500")

		warnings := splitLines(v.text("GET /warnings"))
		slices.Sort(warnings)
		same(t, "the log", strings.Join(warnings, "\n"), strings.Join([]string{
			"users of java.util.Collections$UnmodifiableMap count by the SHA-256 of its toString" + advice,
			"users of shop.Tokens$Described count by address" + advice,
			"users of shop.Tokens$Entity count by address" + advice,
			"users of shop.Tokens$Member count by the SHA-256 of its toString" + advice,
		}, "\n"))
	})

	t.Run("keeps a stable name", func(t *testing.T) {
		before := visit(t, plain).text("GET /warnings")
		for token, account := range map[string]string{
			"printed:ann@cafe": "ann@cafe", "hashed:a": "shop.Tokens$Hashed@61", "string:uid=ann": "uid=ann", "x500:CN=ann": "CN=ann",
			"principal:YQ==": "YQ==", "authenticated:Yg==": "Yg==", "details:Yw==": "Yw==", "subject:ZA==": "ZA==", "lazy:ZQ==": "ZQ==",
		} {
			v := visit(t, plain)
			v.token = token
			same(t, token, v.repeat("PUT /four", 5), "200 200 200 200 429")
			same(t, token+" is sent as", weir.lastAccount(t), account)
		}
		same(t, "the log", visit(t, plain).text("GET /warnings"), before)
	})

	t.Run("with the manual's lines for CORS, a browser reads a refusal, and preflights are free", func(t *testing.T) {
		for line := range strings.Lines(nodetest.Block(t, javaPage, "cors")) {
			if !strings.Contains(nodetest.ReadFile(t, "testdata/spring/Shop.java"), line) {
				t.Errorf("Shop.java lacks the manual's line %q", line)
			}
		}
		v := visit(t, cors)
		for _, statuses := range []string{"200 200", "200 200", "200 429"} {
			same(t, "answers", v.crossOrigin("/cross-origin"), statuses+" https://app.example")
		}
	})

	t.Run("refunds a failure of the application", func(t *testing.T) {
		for _, kind := range []string{"database", "rest", "bare", "callable"} {
			for _, body := range []springBody{{}, jsonBody} { // these handlers leave a body unread
				v := visit(t, plain)
				v.body = body
				same(t, kind+body.text, v.repeat("POST /quota/"+kind, 2)+" "+v.repeat("POST /quota/ok", 2), "500 500 200 429")
			}
		}
		for kind, body := range springUploads {
			v := visit(t, plain)
			v.body = body
			same(t, kind, v.repeat("POST /quota/"+kind, 2)+" "+v.repeat("POST /quota/ok", 2), "500 500 200 429")
		}
	})

	// Tomcat answers a cut upload with 400 by itself. Jetty leaves it to the application, which answers with 500.
	for server, variant := range map[string]string{"Tomcat": plain, "Jetty": jetty} {
		t.Run("the release comes before the end of the response in "+server, func(t *testing.T) {
			testReleaseComesFirst(t, weir, func() *springVisitor { return visit(t, variant) })
		})
		t.Run("a redirect is final in "+server, func(t *testing.T) { testRedirectIsFinal(t, visit(t, variant)) })
		t.Run("a malformed query is no 500 in "+server, func(t *testing.T) {
			v := visit(t, variant)
			same(t, "answers", v.repeat("POST /quota/form?a=%zz", 1)+" "+v.repeat("POST /quota/ok", 1), "400 429")
		})
		t.Run("a visitor who leaves still pays in "+server, func(t *testing.T) {
			pays := func(what string, leave func(*springVisitor)) {
				v := visit(t, variant)
				released := weir.releases.Load()
				leave(v)
				eventually(t, what+" ends", func() bool { return weir.releases.Load() > released })
				same(t, what, v.repeat("GET /slot", 1)+" "+v.repeat("POST /quota/ok", 1), "200 429")
			}
			for kind, body := range springUploads {
				pays(kind, func(v *springVisitor) { v.cutUpload("/quota/"+kind, body) })
			}
			for _, kind := range []string{"download", "callable-download"} {
				pays(kind, func(v *springVisitor) { v.send(v.request("POST /quota/" + kind)).Body.Close() })
			}
			pays("a cancelled stream of HTTP/2", func(v *springVisitor) { v.cancelParked() })
		})
	}

	t.Run("a lost answer or release costs no slot", func(t *testing.T) {
		testLostCallsCostNoSlot(t, weir, visit(t, jetty))
	})

	t.Run("a failed write ends the renewals in Jetty", func(t *testing.T) {
		testFailedWriteEndsRenewals(t, weir, func() *springVisitor { return visit(t, jetty) })
	})

	t.Run("a failed write frees the slot in Tomcat", func(t *testing.T) {
		v := visit(t, plain)
		released := weir.releases.Load()
		v.send(v.request("GET /stream/events/left")).Body.Close()
		eventually(t, "a write fails", func() bool { return v.text("GET /write/left") != "written" })
		eventually(t, "the slot is released", func() bool { return weir.releases.Load() > released })
	})

	t.Run("a denial is no 500", func(t *testing.T) {
		for kind, status := range map[string]string{"password": "401", "denied": "403", "callable-denied": "403"} {
			v := visit(t, plain)
			same(t, kind+" under 5xx", v.repeat("POST /quota/"+kind, 2), status+" 429")
			same(t, kind+" under 401 and 403", v.repeat("PUT /quota/"+kind, 2), status+" "+status)
		}
	})

	t.Run("fails open or closed", func(t *testing.T) {
		same(t, "open", visit(t, open).guess("/login", 1), "/login?error")
		same(t, "closed", visit(t, closed).guess("/login", 1), "503")
	})

	t.Run("the manual's port for health checks needs no node", func(t *testing.T) {
		v := visit(t, closed)
		same(t, "the application's port", v.repeat("GET /actuator/health/liveness", 1), "503")
		_, port, _ := strings.Cut(started[closed], " ")
		v.host = "127.0.0.1:" + port
		same(t, "the management port", v.repeat("GET /actuator/health/liveness", 1), "200")
	})

	// This comes after the tests of the log, which all variants share, because an ignored header causes a warning.
	t.Run("starts outside a cloud or with a strategy, and a forged address gains nothing", func(t *testing.T) {
		for _, variant := range []string{proxied, proxiedByNewName} {
			same(t, variant, visit(t, variant).guess("/login", 3), "/login?error /login?error 429")
		}
		// These ignore the header, so all their visitors share the count of 127.0.0.1.
		same(t, "outside a cloud", visit(t, noCloud).guess("/login", 3), "/login?error /login?error 429")
		same(t, "with the platform none", visit(t, cloudOff).guess("/login", 1), "429")
		same(t, "with the strategy none", visit(t, direct).guess("/login", 1), "429")
	})

	t.Run("does not start with a mistake", func(t *testing.T) {
		for mistake, message := range mistakes {
			if !strings.Contains(started[mistake], message) {
				t.Errorf("with %s, the application prints %q, want %q", mistake, started[mistake], message)
			}
		}
	})

	// This comes last, because the pool stays occupied.
	t.Run("needs no thread of the common pool", func(t *testing.T) {
		v := visit(t, plain)
		same(t, "the pool", v.text("POST /occupy-pool"), "3 threads wait")
		if status := v.repeat("GET /slot", 1); status != "200" {
			t.Fatalf("the status is %s, want 200", status) // further requests would each wait for the timeout
		}
		same(t, "the released slot", v.repeat("GET /slot", 1), "200")
		same(t, "requests", v.repeat("GET /four", 5), "200 200 200 200 429")
	})
}

// lastAccount returns the account of the filter's latest call.
func (p *filterProxy) lastAccount(t *testing.T) string {
	var call struct{ Caller struct{ Account string } }
	if err := json.Unmarshal(*p.lastCall.Load(), &call); err != nil {
		t.Fatal(err)
	}
	return call.Caller.Account
}

// startSpring runs testdata/spring/Shop.java once for each variant. A variant's properties replace the settings, which replace those of
// the manual. All share one JVM, in which only the first start is slow.
// It returns the port and the management port of each variant, or the reason why it has not started.
func startSpring(t *testing.T, settings map[string]string, variants []string) map[string]string {
	classPath := compileFilter(t, "testdata/spring/pom.xml",
		"testdata/spring/Shop.java", "testdata/spring/Jobs.java", "testdata/spring/Tokens.java",
		servletExample+"/spring/WeirConfiguration.java")
	line := slices.Concat([]string{"java"}, quickJVM, []string{"-cp", classPath, "-Djava.io.tmpdir=" + t.TempDir(),
		"-Dserver.address=127.0.0.1", "-Dserver.port=0", "-Dspring.main.banner-mode=off", "-Dlogging.level.root=off",
		"-Dlogging.level.weir=warn", "-XX:ActiveProcessorCount=4"}) // gives the common pool three threads on any machine
	properties := nodetest.Block(t, javaPage, "application.properties") + nodetest.Block(t, javaPage, "behind-a-proxy")
	line = append(line, "-Dspring.config.location="+tempFile(t, "application.properties", properties))
	for name, value := range settings {
		line = append(line, "-D"+name+"="+value)
	}
	line = append(line, "shop.Shop")
	for _, variant := range variants {
		line = append(line, "--"+strings.ReplaceAll(variant, " ", " --"))
	}
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = []string{} // Spring would detect the cloud platform on which the test runs.
	java := nodetest.RunCmd(t, cmd)
	started := map[string]string{}
	for i, variant := range variants {
		eventually(t, "Spring starts with "+variant, func() bool { return strings.Count(java.Stdout.String(), "\n") > i })
		started[variant] = splitLines(java.Stdout.String())[i]
	}
	return started
}

//go:build system && !noslow

package system

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weir/internal/testkit/effort"
	"weir/internal/testkit/nodetest"
	"weir/internal/testkit/testclock"
)

const refundsPolicy = `
version: 1
buckets:
  user:    {limit: 20, window: 100d}
  monthly: {limit: 5000, period: month, key: [params.org], report: true, refund_on: [4xx, 5xx]}
  logins:  {limit: 1, window: 100d, block_for: 1d, refund_on: [302]}
  signins: {limit: 1, window: 100d, refund_on: [handler]}
routes:
  POST /orgs/:org/:page: [user, {monthly: 3}]
  POST /login: [logins]
  POST /orgs/:org/signin: [signins]
  "*": []
`

// refundingSite is an application behind three nodes with refundsPolicy. Its handlers read the body, and then answer with the
// query's status, or throw. The query's user is the account. GET /runs says how many handlers have begun and ended.
// Before it answers, a handler refunds the bucket that the query's refund names, twice. POST /orgs/:org/signin is like search.
type refundingSite struct {
	t       *testing.T
	nodes   *nodetest.Cluster
	address string

	buffersBodies bool // so its handlers never see a disconnect
}

func newRefundingSite(t *testing.T) *refundingSite {
	return &refundingSite{t: t, nodes: nodetest.Start(t, 3, nodetest.ParsePolicy(t, refundsPolicy), testclock.New())}
}

func (s *refundingSite) urls() (urls []string) {
	for _, address := range s.nodes.Addresses() {
		urls = append(urls, "http://"+address)
	}
	return urls
}

// run starts the application's process. HOST in its arguments stands for its host, and its port is 3000.
func (s *refundingSite) run(folder, program, arguments string) *refundingSite {
	host := nodetest.NewLoopback(s.t).Host(1)
	cmd := exec.Command(program, strings.Fields(strings.ReplaceAll(arguments, "HOST", host))...)
	cmd.Dir = folder
	cmd.Env = append(os.Environ(), "LIMITER_NODES="+strings.Join(s.urls(), ","))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	beside(s.t, cmd)
	s.t.Cleanup(func() { syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }) // with its workers
	s.address = host + ":3000"
	awaitServer(s.t, "http://"+s.address+"/runs")
	return s
}

// open sends the head of a request on a new connection.
func (s *refundingSite) open(target string, length int) net.Conn {
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: api\r\nConnection: close\r\nContent-Length: %d\r\n\r\n", target, length)
	return conn
}

// statusFrom reads a response to its end. It returns "500" if the server hangs up, as net/http does after a panic.
func statusFrom(conn net.Conn) string {
	defer conn.Close()
	status := "500"
	response, _ := io.ReadAll(conn)
	fmt.Sscanf(string(response), "HTTP/1.1 %s", &status)
	return status
}

func (s *refundingSite) post(target string) string { return statusFrom(s.open(target, 0)) }

// left returns what is left to the account and the organisation of that name.
func (s *refundingSite) left(name string) string {
	return s.nodes.Left(fmt.Sprintf(`{"buckets":["user","monthly"],"params":{"org":%q},"caller":{"account":%[1]q}}`, name))
}

type handlerRuns struct{ Begun, Ended int }

func (s *refundingSite) runs() handlerRuns {
	_, body := nodetest.Get(s.t, "http://"+s.address+"/runs")
	return nodetest.Parse[handlerRuns](s.t, body)
}

func searchAs(name, status string) string {
	return fmt.Sprintf("/orgs/%s/search?user=%[1]s&status=%s", name, status)
}

func (s *refundingSite) check() {
	s.checkStatuses()
	s.checkLogins()
	s.checkHandlersRefunds()
	if !s.buffersBodies {
		s.checkVisitorsWhoLeave()
	}
	for range 20 {
		s.open(searchAs("hasty", "401"), 0).Close()
	}
	eventually(s.t, "only the stranger who hangs up has paid", func() bool { return s.left("hasty") == "user=0 monthly=5000" })
	http.DefaultClient.CloseIdleConnections()
}

func (s *refundingSite) checkStatuses() {
	t := s.t
	same(t, "a member", s.post(searchAs("acme", "200")), "200")
	same(t, "a broken handler", s.post(searchAs("acme", "throw")), "500")
	same(t, "no such page", s.post("/orgs/acme/nothing?user=acme"), "404")
	for i := range 17 {
		status := []string{"400", "401", "403", "404", "503"}[i%5]
		same(t, "a failure", s.post(searchAs("acme", status)), status)
		same(t, "after a "+status, s.left("acme"), fmt.Sprintf("user=%d monthly=4997", 16-i))
	}
	same(t, "beyond the caller's own limit", s.post(searchAs("acme", "403")), "429")
	same(t, "after the refusal", s.left("acme"), "user=0 monthly=4997")
}

func (s *refundingSite) checkLogins() {
	t := s.t
	for range 50 {
		same(t, "the right password", s.post("/login?user=ann&status=302"), "302")
	}
	before := s.runs().Begun
	var guesses sync.WaitGroup
	for range effort.Size(20, 200) {
		conn := s.open("/login?user=ann&status=200", 0)
		guesses.Go(func() { statusFrom(conn) })
	}
	guesses.Wait()
	same(t, "guesses that reach the handler", fmt.Sprint(s.runs().Begun-before), "1")
	same(t, "the right password after them", s.post("/login?user=ann&status=302"), "429")
}

func (s *refundingSite) checkHandlersRefunds() {
	t := s.t
	const wrongPassword = "/orgs/acme/signin?user=bob&status=302"
	for range 50 {
		same(t, "the right password", s.post(wrongPassword+"&refund=signins"), "302")
	}
	same(t, "a wrong password", s.post(wrongPassword), "302")
	same(t, "the next one", s.post(wrongPassword), "429")

	same(t, "a success", s.post(searchAs("twice", "200")), "200")
	same(t, "two refunds and a listed status", s.post(searchAs("twice", "500")+"&refund=monthly"), "500")
	same(t, "after both", s.left("twice"), "user=18 monthly=4997")
}

func (s *refundingSite) checkVisitorsWhoLeave() {
	for _, status := range []string{"200", "499", "500", "throw", "401"} {
		before := s.runs()
		conn := s.open(searchAs("leaver", status), 10)
		eventually(s.t, "the handler begins", func() bool { return s.runs().Begun > before.Begun })
		conn.Close()
		eventually(s.t, "the handler ends", func() bool { return s.runs().Ended > before.Ended })
	}
	eventually(s.t, "only the 401 is refunded", func() bool { return s.left("leaver") == "user=15 monthly=4988" })
}

func TestPythonFrameworksRefund(t *testing.T) {
	python := findPython(t)
	const gunicorn, uvicorn = "-B -m gunicorn --threads 4 --bind HOST:3000 refunds:", "-B -m uvicorn --host HOST --port 3000 --factory refunds:"
	for name, arguments := range map[string]string{
		"WSGI":    gunicorn + "with_flask(False)",
		"Flask":   gunicorn + "with_flask(True)",
		"Django":  gunicorn + "with_django(False)",
		"DRF":     gunicorn + "with_django(True)",
		"ASGI":    uvicorn + "with_fastapi",
		"FastAPI": uvicorn + "with_dependency",
	} {
		t.Run(name, func(t *testing.T) { newRefundingSite(t).run("testdata/applications", python, arguments).check() })
	}
}

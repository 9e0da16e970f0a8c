package systemtest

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

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
	"weir/tests/kit/testclock"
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
response: {headers: {X-Left: "{remaining}"}}
`

// RefundingSite is an application behind three nodes with refundsPolicy. Its handlers read the body, and then answer with the
// query's status, or throw. The query's user is the account. GET /runs says how many handlers have begun and ended.
// Before it answers, a handler refunds the bucket that the query's refund names, twice. POST /orgs/:org/signin is like search.
type RefundingSite struct {
	T       *testing.T
	Nodes   *nodetest.Cluster
	Address string

	BuffersBodies bool // so its handlers never see a disconnect
}

func NewRefundingSite(t *testing.T) *RefundingSite {
	return &RefundingSite{T: t, Nodes: nodetest.Start(t, 3, nodetest.ParsePolicy(t, refundsPolicy), testclock.New())}
}

func (s *RefundingSite) URLs() (urls []string) {
	for _, address := range s.Nodes.Addresses() {
		urls = append(urls, "http://"+address)
	}
	return urls
}

// Run starts the application's process. HOST in its arguments stands for its host, and its port is 3000.
func (s *RefundingSite) Run(folder, program, arguments string) *RefundingSite {
	host := nodetest.NewLoopback(s.T).Host(1)
	cmd := exec.Command(program, strings.Fields(strings.ReplaceAll(arguments, "HOST", host))...)
	cmd.Dir = folder
	cmd.Env = append(os.Environ(), "LIMITER_NODES="+strings.Join(s.URLs(), ","))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	Beside(s.T, cmd)
	s.T.Cleanup(func() { syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }) // with its workers
	s.Address = host + ":3000"
	AwaitServer(s.T, "http://"+s.Address+"/runs")
	return s
}

// open sends the head of a request on a new connection.
func (s *RefundingSite) open(target string, length int) net.Conn {
	conn, err := net.Dial("tcp", s.Address)
	if err != nil {
		s.T.Fatal(err)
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

func (s *RefundingSite) Post(target string) string { return statusFrom(s.open(target, 0)) }

// Left returns what is left to the account and the organisation of that name.
func (s *RefundingSite) Left(name string) string {
	return s.Nodes.Left(fmt.Sprintf(`{"buckets":["user","monthly"],"params":{"org":%q},"caller":{"account":%[1]q}}`, name))
}

type handlerRuns struct{ Begun, Ended int }

func (s *RefundingSite) runs() handlerRuns {
	_, body := nodetest.Get(s.T, "http://"+s.Address+"/runs")
	return nodetest.Parse[handlerRuns](s.T, body)
}

func SearchAs(name, status string) string {
	return fmt.Sprintf("/orgs/%s/search?user=%[1]s&status=%s", name, status)
}

func (s *RefundingSite) Check() {
	s.checkStatuses()
	s.checkHeaders()
	s.checkLogins()
	s.checkHandlersRefunds()
	if !s.BuffersBodies {
		s.checkVisitorsWhoLeave()
	}
	for range 20 {
		s.open(SearchAs("hasty", "401"), 0).Close()
	}
	Eventually(s.T, "only the stranger who hangs up has paid", func() bool { return s.Left("hasty") == "user=0 monthly=5000" })
	http.DefaultClient.CloseIdleConnections()
}

func (s *RefundingSite) checkStatuses() {
	t := s.T
	Same(t, "a member", s.Post(SearchAs("acme", "200")), "200")
	Same(t, "a broken handler", s.Post(SearchAs("acme", "throw")), "500")
	Same(t, "no such page", s.Post("/orgs/acme/nothing?user=acme"), "404")
	for i := range 17 {
		status := []string{"400", "401", "403", "404", "503"}[i%5]
		Same(t, "a failure", s.Post(SearchAs("acme", status)), status)
		Same(t, "after a "+status, s.Left("acme"), fmt.Sprintf("user=%d monthly=4997", 16-i))
	}
	Same(t, "beyond the caller's own limit", s.Post(SearchAs("acme", "403")), "429")
	Same(t, "after the refusal", s.Left("acme"), "user=0 monthly=4997")
}

// checkHeaders checks that a stranger learns nothing of the customer's use.
func (s *RefundingSite) checkHeaders() {
	for target, isShown := range map[string]bool{
		SearchAs("shown", "200"): true, SearchAs("shown", "503"): true, "/orgs/shown/signin?user=shown&status=401": true,
		SearchAs("shown", "401"): false, SearchAs("shown", "404"): false, "/orgs/shown/nothing?user=shown": false,
		"/orgs/shown/signin?user=stranger&status=401&refund=signins": false,
	} {
		conn := s.open(target, 0)
		response, _ := io.ReadAll(conn)
		conn.Close()
		hasHeader := strings.Contains(strings.ToLower(string(response)), "\r\nx-left:")
		nodetest.Same(s.T, "weir's header for "+target, hasHeader, isShown)
	}
}

func (s *RefundingSite) checkLogins() {
	t := s.T
	for range 50 {
		Same(t, "the right password", s.Post("/login?user=ann&status=302"), "302")
	}
	before := s.runs().Begun
	var guesses sync.WaitGroup
	for range effort.Size(20, 200) {
		conn := s.open("/login?user=ann&status=200", 0)
		guesses.Go(func() { statusFrom(conn) })
	}
	guesses.Wait()
	Same(t, "guesses that reach the handler", fmt.Sprint(s.runs().Begun-before), "1")
	Same(t, "the right password after them", s.Post("/login?user=ann&status=302"), "429")
}

func (s *RefundingSite) checkHandlersRefunds() {
	t := s.T
	const wrongPassword = "/orgs/acme/signin?user=bob&status=302"
	for range 50 {
		Same(t, "the right password", s.Post(wrongPassword+"&refund=signins"), "302")
	}
	Same(t, "a wrong password", s.Post(wrongPassword), "302")
	Same(t, "the next one", s.Post(wrongPassword), "429")

	Same(t, "a success", s.Post(SearchAs("twice", "200")), "200")
	Same(t, "two refunds and a listed status", s.Post(SearchAs("twice", "500")+"&refund=monthly"), "500")
	Same(t, "after both", s.Left("twice"), "user=18 monthly=4997")
}

func (s *RefundingSite) checkVisitorsWhoLeave() {
	for _, status := range []string{"200", "499", "500", "throw", "401"} {
		before := s.runs()
		conn := s.open(SearchAs("leaver", status), 10)
		Eventually(s.T, "the handler begins", func() bool { return s.runs().Begun > before.Begun })
		conn.Close()
		Eventually(s.T, "the handler ends", func() bool { return s.runs().Ended > before.Ended })
	}
	Eventually(s.T, "only the 401 is refunded", func() bool { return s.Left("leaver") == "user=15 monthly=4988" })
}

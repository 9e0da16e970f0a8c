package system

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weir/tests/kit/nodetest"
)

// capture records the packets between the nodes of one test, by port. It needs root.
type capture struct {
	socket  int
	mu      sync.Mutex
	of      map[int]*bytes.Buffer
	packets int
	over    chan struct{}
}

func startCapture(t *testing.T, l nodetest.Loopback) *capture {
	t.Helper()
	const everything = 0x0300 // ETH_P_ALL in network order
	socket, err := syscall.Socket(syscall.AF_PACKET, syscall.SOCK_RAW, everything)
	if errors.Is(err, syscall.EPERM) {
		t.Skip("needs the right NET_RAW")
	}
	if err != nil {
		t.Fatal(err)
	}
	c := &capture{socket: socket, of: map[int]*bytes.Buffer{}, over: make(chan struct{})}
	const loopbackInterface = 1
	for _, err := range []error{
		syscall.Bind(socket, &syscall.SockaddrLinklayer{Protocol: everything, Ifindex: loopbackInterface}),
		syscall.SetsockoptTimeval(socket, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &syscall.Timeval{Usec: 100_000}),
		syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_RCVBUFFORCE, 64<<20),
	} {
		if errors.Is(err, syscall.EPERM) {
			syscall.Close(socket)
			t.Skip("needs the right NET_ADMIN")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	stop := make(chan struct{})
	go func() {
		defer close(c.over)
		buf := make([]byte, 1<<17)
		for {
			select {
			case <-stop:
				return
			default:
			}
			if n, _, err := syscall.Recvfrom(socket, buf, 0); err == nil {
				c.take(buf[:n], l)
			}
		}
	}()
	t.Cleanup(func() {
		close(stop)
		<-c.over
		syscall.Close(socket)
	})
	return c
}

// take stores the payload of a TCP or UDP packet under both of its ports.
func (c *capture) take(frame []byte, l nodetest.Loopback) {
	const ethernet = 14
	if len(frame) < ethernet+20 || frame[ethernet]>>4 != 4 {
		return
	}
	ip := frame[ethernet:]
	if net.IP(ip[16:20]).String() != l.Host(int(ip[19])) {
		return
	}
	inner := ip[int(ip[0]&15)*4:]
	header := 8
	switch ip[9] {
	case syscall.IPPROTO_TCP:
		if len(inner) < 20 {
			return
		}
		header = int(inner[12]>>4) * 4
	case syscall.IPPROTO_UDP:
	default:
		return
	}
	if len(inner) < header {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.packets++
	for _, port := range []int{int(binary.BigEndian.Uint16(inner)), int(binary.BigEndian.Uint16(inner[2:]))} {
		if c.of[port] == nil {
			c.of[port] = new(bytes.Buffer)
		}
		c.of[port].Write(inner[header:])
	}
}

// has reports whether the text was in a packet from or to the port.
func (c *capture) has(port int, text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.of[port]
	return b != nil && bytes.Contains(b.Bytes(), []byte(text))
}

func (c *capture) bytes(port int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of[port] == nil {
		return 0
	}
	return c.of[port].Len()
}

// With certificates, nodes do not even send the names of members in the clear. The unprotected
// cluster proves that the capture would find the data.
func TestNodesSendNoPersonalDataInTheClear(t *testing.T) {
	needsRoot(t)
	const (
		account, address, email, phone, param, guild = "needle-account-77", "203.0.113.177", "needle@mail.example", "+15550177017", "needle-param-77", "needle-guild-77"
		name                                         = "needle-member-"
	)
	personal := []string{account, address, "\xcb\x00\x71\xb1", email, phone, param, guild}
	for _, tt := range []struct {
		what    string
		flags   func(p *nodetest.Credentials) []string
		callers []int // ports with data of callers
		members []int // ports with names of members
	}{
		{"nothing", func(*nodetest.Credentials) []string { return nil }, []int{8080}, []int{7946, 7947}},
		{"a secret", func(p *nodetest.Credentials) []string { return p.Flags(false) }, []int{8080}, []int{7947}},
		{"a secret and certificates", func(p *nodetest.Credentials) []string { return p.Flags(true) }, nil, nil},
	} {
		t.Run(tt.what, func(t *testing.T) {
			t.Parallel()
			p := nodetest.NewCredentials(t)
			f := newFleet(t, 0, append(tt.flags(p), "--policy", "", "--log-level", "debug")...)
			f.Token = nodetest.AdminToken
			if tt.members == nil {
				f.Web, f.HTTP = "https", p.Client(p.CA)
			}
			c := startCapture(t, f.Net.(nodetest.Loopback))
			for node := 1; node <= 2; node++ {
				f.Start(node, "--name", name+string(rune('0'+node)))
			}
			f.AwaitAgreement(2, 1, 2)
			for i := range 30 {
				for _, ask := range []struct{ path, body string }{
					{"/v1/decide", `{"route":"GET /guilds/:guild_id/emojis","params":{"guild_id":"` + param + `"},"caller":{"account":"` + account + `","ip":"` + address + `"}}`},
					{"/v1/decide", `{"route":"POST /auth/forgot","email":"` + email + `","caller":{"ip":"` + address + `"}}`},
					{"/v1/allowances/send_message", `{"subject":{"account":"` + account + `","channel":"` + guild + `","interval":5}}`},
					{"/v1/allowances/send_phone_verification", `{"subject":{"account":"` + account + `","phone":"` + phone + `","ip":"` + address + `"}}`},
				} {
					resp, err := f.Send(http.MethodPost, f.Net.At(i%2+1, 8080)+ask.path, strings.NewReader(ask.body))
					if err != nil {
						t.Fatal(err)
					}
					if status, answer := nodetest.ReadAnswer(resp, nil); status != http.StatusOK {
						t.Fatalf("%s %s: %d %s", ask.path, ask.body, status, answer)
					}
				}
			}
			for _, bad := range []string{ // the log must not contain them either
				`{"route":"GET /guilds/` + param + `","caller":{"account":"` + account + `"}}`, `{"` + email + `":1}`, `{"email":"` + email,
				`{"route":"GET /users/@me","caller":{"credential":"` + phone + `"}}`, `[{"caller":{"ip":["` + address + `"]}}]`,
			} {
				if resp, err := f.Send(http.MethodPost, f.Net.At(1, 8080)+"/v1/decide", strings.NewReader(bad)); err != nil || resp.Body.Close() != nil {
					t.Fatal(err)
				}
			}
			f.AwaitCopies()
			eventually(t, "gossip and calls have passed", func() bool { return c.bytes(7946) > 1000 && c.bytes(7947) > 1000 })
			const discard, end = 9, "the end of the capture"
			marker, err := net.Dial("udp", f.Net.At(1, discard))
			if err != nil {
				t.Fatal(err)
			}
			defer marker.Close()
			io.WriteString(marker, end)
			eventually(t, "all of it has been captured", func() bool { return c.has(discard, end) })
			expect := func(text string, on []int) {
				t.Helper()
				for _, port := range []int{8080, 7946, 7947} {
					wanted := false
					for _, p := range on {
						wanted = wanted || p == port
					}
					if found := c.has(port, text); found != wanted {
						t.Errorf("port %d, %q: found %t, want %t", port, text, found, wanted)
					}
				}
			}
			for _, text := range personal {
				if text[0] == '\xcb' { // an address as four bytes; callers send it as text
					expect(text, nil)
					continue
				}
				expect(text, tt.callers)
			}
			expect(name, tt.members)
			for node := 1; node <= 2; node++ {
				_, metrics := f.Get(f.Net.At(node, 8081) + "/metrics")
				_, members := f.Get(f.Net.At(node, 8081) + "/v1/cluster")
				log := f.Shown[node].Stderr.String()
				if !strings.Contains(metrics, "weir_decisions_total{") || !strings.Contains(members, name) || !strings.Contains(log, "level=DEBUG") {
					t.Fatalf("node %d tells nothing: %.200s %.200s %.200s", node, metrics, members, log)
				}
				for _, text := range append(personal, nodetest.AdminToken) {
					for where, said := range map[string]string{"metrics": metrics, "/v1/cluster": members, "log": log} {
						if strings.Contains(said, text) {
							t.Errorf("%s of node %d hold %q", where, node, text)
						}
					}
				}
			}
		})
	}
}

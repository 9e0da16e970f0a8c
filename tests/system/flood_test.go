package system

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

// resident returns the resident memory of a process in kilobytes, without the pages of its binary: the kernel drops
// and loads those as it likes.
func resident(d *nodetest.Process) int { return kilobytes(d, "RssAnon") }

// kilobytes returns a field of the status of a process.
func kilobytes(d *nodetest.Process, field string) int {
	d.T.Helper()
	text := nodetest.ReadFile(d.T, fmt.Sprintf("/proc/%d/status", d.Cmd.Process.Pid))
	var kb int
	if _, err := fmt.Sscanf(text[strings.Index(text, field+":"):], field+": %d", &kb); err != nil {
		d.T.Fatal(err)
	}
	return kb
}

// atRest returns the resident memory once the process has returned unused memory. An idle process
// collects garbage every two minutes.
func atRest(d *nodetest.Process) int {
	d.T.Helper()
	least, since := resident(d), time.Now()
	nodetest.Within(d.T, 10*time.Minute, "it gives nothing back any more", func() bool {
		if now := resident(d); now < least {
			least, since = now, time.Now()
		}
		return time.Since(since) > 150*time.Second
	})
	return least
}

// garbage returns messages of hostile clients.
func garbage() []string {
	bytes := make([]byte, 2000)
	for i := range bytes {
		bytes[i] = byte(rand.Uint32())
	}
	random := string(bytes)
	const label = "\xf4\x04weir"
	header := "\x83\xa5Nodes\xce\xff\xff\xff\xff\xacUserStateLen\xce\x7f\xff\xff\xff\xa4Join\xc3"
	return []string{
		random[:1+rand.IntN(len(random))],
		"",
		"\xff\xff\xff\xff" + random,            // frame of 4 GiB
		"\x00\x10\x00\x00\xdd\xff\xff\xff\xff", // frame of 1 MiB with 2^32 elements
		label + "\x06" + header,                // 2^32 members
		label + "\x09\x82\xa4Algo\x00\xa3Buf\xc6\x7f\xff\xff\xff",            // compressed
		label + "\x0a\x7f\xff\xff\xff" + random,                              // an encrypted stream of 2 GiB
		label + "\x07\xff" + strings.Repeat("\xff\xff", 255),                 // compound message that exceeds the packet
		"\x16\x03\x01\xff\xff\x01\x00\xff\xfb",                               // TLS
		"GET / HTTP/1.1\r\nHost: x\r\n" + strings.Repeat("A: b\r\n", 20_000), // many headers
		"GET / HTTP/1.1\r\nHost: x\r\nA: " + strings.Repeat("b", 1<<20),      // long header
		"POST /v1/decide HTTP/1.1\r\nHost: x\r\nContent-Length: 9999999999\r\n\r\n" + random,
		"POST /v1/decide HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		"POST /v1/decide HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\nContent-Length: 5\r\n\r\nabcde",
		"POST /v1/decide HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n" + random,
		"POST /v1/decide HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Encoding: gzip\r\nContent-Length: 5\r\n\r\n\x1f\x8b\x08\x00\x00",
		"POST /v1/decide HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 200000\r\n\r\n" + strings.Repeat("[", 200_000),
		"GET /healthz HTTP/0.9\r\n\r\n", "\r\n\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
	}
}

// from returns a dialer with the address of one of several hosts.
func from(l nodetest.Loopback, host int) *net.Dialer {
	return &net.Dialer{Timeout: 10 * time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(l.Host(100 + host%5))}}
}

// usualFlood is small; scripts/soak uses a larger one.
const usualFlood = 100

// Hostile clients send garbage to each port, or one byte a second. Meanwhile callers get answers, no
// bucket changes, and the log stays short. Afterwards the node returns most of the memory.
func TestFloodHarmsNoCaller(t *testing.T) {
	t.Parallel()
	each := sizeOf(t, "WEIR_TEST_FLOOD", usualFlood) // connections, and packets, for each port
	soak := each >= 10_000
	began := time.Now()
	f := protectedFleet(nodetest.NewCredentials(t), 2, false)
	f.AwaitAgreement(2, 1, 2)
	f.Spend(quiet, quiet+500, 3)
	node := f.Shown[1]
	before := 0
	if soak {
		// The first flood allocates buffers that later ones reuse.
		var first sync.WaitGroup
		sendGarbage(f, &first, usualFlood)
		first.Wait()
		before = atRest(node)
	}

	callers := callAllTheTime(f, hot, dying)
	var flooding sync.WaitGroup
	sendGarbage(f, &flooding, each)
	sendSlowly(f, &flooding, each/5)
	flooding.Wait()
	callers.stop()
	f.Expect("after the flood", quiet, quiet+500, fleetLimit-3)
	f.AwaitAgreement(2, 1, 2)
	if soak {
		// The runtime keeps a record for each goroutine and socket that it has had at once, so some memory stays.
		peak := kilobytes(node, "VmHWM")
		bound := before + (peak-before)/4
		// An idle process collects garbage every two minutes, pools keep buffers for two collections,
		// and the runtime returns free memory gradually.
		nodetest.Within(t, 8*time.Minute, fmt.Sprintf("the process is back from %d kB to %d", peak, bound), func() bool { return resident(node) <= bound })
		t.Logf("%d kB before, %d at the peak, and %d now", before, peak, resident(node))
	}

	warnings := map[string]int{}
	for _, line := range splitLines(node.Stderr.String()) {
		var message string
		if _, text, found := strings.Cut(line, "level=WARN msg="); found {
			fmt.Sscanf(text, "%q", &message)
			warnings[message]++
		}
	}
	const hosts = 6
	for message, n := range warnings {
		if minutes := 1 + int(time.Since(began)/time.Minute); n > hosts*minutes {
			t.Errorf("it warned %d times of %d hosts in %d minutes: %s", n, hosts, minutes, message)
		}
	}
}

// sendSlowly starts clients that send one byte each second, for a while.
func sendSlowly(f *fleet, flooding *sync.WaitGroup, clients int) {
	l := f.Net.(nodetest.Loopback)
	for i := range clients {
		flooding.Go(func() {
			port := floodedPorts[i%len(floodedPorts)]
			c, err := from(l, i).Dial("tcp", l.At(1, port))
			if err != nil {
				f.T.Error(err)
				return
			}
			defer c.Close()
			text := "POST /v1/decide HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n"
			if port == 7946 || port == 7947 {
				text = "\x00\x00\x0f\xff\x99" + text
			}
			for k := range 3 {
				if _, err := io.WriteString(c, text[k:k+1]); err != nil {
					return // the node may cut it off
				}
				time.Sleep(time.Second)
			}
		})
	}
}

var floodedPorts = [...]int{8080, 8081, 7946, 7947}

// sendGarbage opens connections from several hosts to each port of node 1, and sends as many
// packets to the gossip port.
func sendGarbage(f *fleet, flooding *sync.WaitGroup, each int) {
	l := f.Net.(nodetest.Loopback)
	for _, port := range floodedPorts {
		const workers = 16
		for worker := range workers {
			flooding.Go(func() {
				texts := garbage()
				for i := worker; i < each; i += workers {
					c, err := from(l, i).Dial("tcp", l.At(1, port))
					if err != nil {
						f.T.Error(err)
						return
					}
					c.SetDeadline(time.Now().Add(20 * time.Millisecond))
					io.WriteString(c, texts[i/5%len(texts)]) // it may be refused halfway
					if i%2 == 0 {
						c.Read(make([]byte, 1000))
					}
					if i%3 == 0 {
						c.(*net.TCPConn).SetLinger(0)
					}
					c.Close()
				}
			})
		}
	}
	flooding.Go(func() {
		texts := garbage()
		for i := range each {
			d := from(l, i)
			d.LocalAddr = &net.UDPAddr{IP: d.LocalAddr.(*net.TCPAddr).IP}
			c, err := d.Dial("udp", l.At(1, 7946))
			if err != nil {
				f.T.Error(err)
				return
			}
			text := texts[i%len(texts)]
			io.WriteString(c, text[:min(len(text), 60_000)])
			c.Close()
		}
	})
}

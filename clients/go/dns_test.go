package weir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// scriptedDNS answers look-ups in virtual time.
type scriptedDNS struct {
	t       *testing.T
	names   *dnsCache
	log     strings.Builder
	answer  string // an IP address, SERVFAIL or NXDOMAIN
	takes   time.Duration
	lookups int
}

func withScriptedDNS(t *testing.T, timeout time.Duration, test func(*scriptedDNS)) {
	synctest.Test(t, func(t *testing.T) {
		dns := &scriptedDNS{t: t, answer: "192.0.2.1"}
		c, _ := New(Config{Nodes: []string{"http://weir.test"}, WhenAway: Failing, Timeout: timeout, Log: slog.New(slog.NewTextHandler(&dns.log, nil))})
		dns.names = &c.dialer.dns
		dns.names.find = dns.find
		dns.expect("192.0.2.1 after 0s")
		test(dns)
		time.Sleep(lookupTimeout)
	})
}

func (dns *scriptedDNS) find(ctx context.Context, _ string) ([]net.IPAddr, error) {
	dns.lookups++
	answer := dns.answer
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(dns.takes):
	}
	if ip := net.ParseIP(answer); ip != nil {
		return []net.IPAddr{{IP: ip}}, nil
	}
	return nil, &net.DNSError{Err: answer, IsNotFound: answer == "NXDOMAIN"}
}

// resolve returns what a connection with a timeout of a second gets, and when.
func (dns *scriptedDNS) resolve() string {
	ctx, cancel := context.WithTimeout(dns.t.Context(), time.Second)
	defer cancel()
	began := time.Now()
	n, l := dns.names.begin("weir.test")
	defer dns.names.leave(n, l)
	found, err := dns.names.resolve(ctx, "weir.test", n, l)
	if failure, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Sprint(failure.Err, " after ", time.Since(began))
	}
	return fmt.Sprint(found[0].IP, " after ", time.Since(began))
}

func (dns *scriptedDNS) expect(want string) {
	dns.t.Helper()
	same(dns.t, "result", dns.resolve(), want)
	synctest.Wait()
}

func (dns *scriptedDNS) warnings() int { return strings.Count(dns.log.String(), "\n") }

func TestSilentDNSDelaysOnlyTheFirstConnections(t *testing.T) {
	for timeout, wait := range map[time.Duration]string{time.Minute: "50ms", time.Second: "50ms", 100 * time.Millisecond: "5ms"} {
		withScriptedDNS(t, timeout, func(dns *scriptedDNS) {
			dns.takes = time.Hour
			var connections sync.WaitGroup
			for range 20 {
				connections.Go(func() { same(t, "result", dns.resolve(), "192.0.2.1 after "+wait) })
			}
			connections.Wait()
			for range 599 {
				time.Sleep(time.Second)
				dns.expect("192.0.2.1 after 0s")
			}
			same(t, "look-ups, of which one runs at a time", dns.lookups, 1+5)
			same(t, "warnings", dns.warnings(), 1)
		})
	}
}

func TestSlowLookupStillCounts(t *testing.T) {
	withScriptedDNS(t, 0, func(dns *scriptedDNS) {
		dns.takes = 5 * time.Second
		dns.answer = "192.0.2.2"
		dns.expect("192.0.2.1 after 50ms")
		dns.answer = "NXDOMAIN"
		time.Sleep(6 * time.Second)
		dns.takes = 999 * time.Millisecond
		dns.expect("192.0.2.2 after 0s")
		time.Sleep(6 * time.Second)
		dns.expect("NXDOMAIN after 999ms")
		same(t, "warnings", dns.warnings(), 1)
	})
}

func TestAddressOfMissingNameServesForTwoMinutesAfterWeirsAnswer(t *testing.T) {
	withScriptedDNS(t, 0, func(dns *scriptedDNS) {
		dns.answer = "NXDOMAIN"
		for range 3 {
			dns.names.noteWeir(netip.MustParseAddr("192.0.2.1"))
			time.Sleep(2 * time.Minute)
			dns.expect("192.0.2.1 after 0s")
		}
		time.Sleep(time.Nanosecond)
		dns.names.noteWeir(netip.MustParseAddr("192.0.2.2"))
		for _, dns.answer = range []string{"NXDOMAIN", "SERVFAIL", "192.0.2.1"} {
			dns.expect(dns.answer + " after 0s")
		}
		dns.answer = "SERVFAIL"
		dns.expect("192.0.2.1 after 0s")
	})
}

func TestEmptyFamilyDoesNotHideFailureOfTheOther(t *testing.T) {
	const typeA, typeAAAA, servfail, nxdomain = 1, 28, 2, 3
	for _, c := range []struct {
		codes      map[byte]byte // by the type of the query; 0 is an empty answer
		isNotFound bool
	}{
		{map[byte]byte{typeA: servfail}, false},
		{map[byte]byte{typeAAAA: servfail}, false},
		{map[byte]byte{typeA: nxdomain, typeAAAA: nxdomain}, true},
	} {
		answer := func(conn net.Conn) {
			defer conn.Close()
			buffer := make([]byte, 512)
			n, _ := conn.Read(buffer)
			const header = 2 + 12 // with the length that precedes a message on a stream
			nameEnd := header + bytes.IndexByte(buffer[header:], 0)
			code := c.codes[buffer[nameEnd+2]]
			if code == 0 {
				time.Sleep(50 * time.Millisecond) // Go reports the error that comes last
			}
			buffer[4] |= 0x80       // a response
			buffer[5] = 0x80 | code // with recursion
			conn.Write(buffer[:n])
		}
		resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go answer(server)
			return client, nil
		}}
		_, err := lookUp(t.Context(), resolver, "weir.test")
		same(t, fmt.Sprint("not found, with ", c.codes), isNotFound(err), c.isNotFound)
	}
}

func TestLastAddressesServeForADay(t *testing.T) {
	withScriptedDNS(t, 0, func(dns *scriptedDNS) {
		dns.answer = "SERVFAIL"
		for range 24 {
			time.Sleep(time.Hour)
			dns.expect("192.0.2.1 after 0s")
		}
		time.Sleep(time.Second)
		dns.expect("SERVFAIL after 0s")
		same(t, "warnings", dns.warnings(), 1)
	})
}

func TestAnswerInTimeReplacesTheAddresses(t *testing.T) {
	withScriptedDNS(t, 0, func(dns *scriptedDNS) {
		dns.takes = 49 * time.Millisecond
		for _, dns.answer = range []string{"192.0.2.2", "NXDOMAIN", "SERVFAIL", "192.0.2.3"} {
			dns.expect(dns.answer + " after 49ms")
		}
		same(t, "warnings", dns.warnings(), 0)
	})
}

func TestConnectionsWaitAgainOnceDNSHasRecovered(t *testing.T) {
	withScriptedDNS(t, 0, func(dns *scriptedDNS) {
		for _, dns.answer = range []string{"SERVFAIL", "192.0.2.1", "SERVFAIL", "192.0.2.1"} {
			dns.expect("192.0.2.1 after 0s")
		}
		same(t, "warnings within ten seconds", dns.warnings(), 1)
		time.Sleep(logInterval)
		dns.answer = "192.0.2.2"
		dns.expect("192.0.2.2 after 0s")
		dns.answer = "SERVFAIL"
		dns.expect("192.0.2.2 after 0s")
		same(t, "warnings", dns.warnings(), 2)
	})
}

package ring

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// resolver is a name service in virtual time. Every name has the same addresses.
type resolver struct {
	mu      sync.Mutex
	ips     []string
	err     error
	delay   time.Duration
	running int
	most    int // of running
}

func (r *resolver) set(delay time.Duration, err error, ips ...string) *resolver {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay, r.err, r.ips = delay, err, ips
	return r
}

func (r *resolver) lookup(ctx context.Context, _ string) ([]string, error) {
	r.mu.Lock()
	delay, err, ips := r.delay, r.err, r.ips
	r.running++
	r.most = max(r.most, r.running)
	r.mu.Unlock()
	if !pause(ctx, delay) {
		ips, err = nil, ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running--
	return ips, err
}

// seeds makes a node use the resolver for these seeds.
func (r *resolver) seeds(seeds ...string) func(*Config) {
	return func(c *Config) { c.Seeds, c.LookupHost = seeds, r.lookup }
}

func noSeeds(c *Config) { c.Seeds = nil }

var (
	errServFail = &net.DNSError{Err: "server misbehaving", Name: "weir.test", IsTemporary: true}
	errNXDomain = &net.DNSError{Err: "no such host", Name: "weir.test", IsNotFound: true}
)

// Resolvers put the closest address first, which is the node's own.
func TestNameOfSeedStandsForAllItsAddresses(t *testing.T) {
	for _, seed := range []string{"weir.test:7946", "dns+weir.test:7946"} {
		virtually(t, func(t *testing.T, w *world) {
			a := w.start(1, noSeeds)
			b := w.start(2, new(resolver).set(0, nil, host(2), host(1), host(3)).seeds(seed))
			w.within(time.Second, seed+" joins them", agree("n1:active n2:active", a, b))
			if got, want := troubles(b), "[10.0.0.3:7946: connection refused]"; got != want {
				t.Errorf("%s: %s, want %s", seed, got, want)
			}
		})
	}
}

// A name such as localhost has an address in each IP version, and a node may listen at only one.
func TestOtherIPVersionOfSeedIsTriedButNotMissed(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		began := time.Now()
		a := w.start(1, new(resolver).set(0, nil, "2001:db8::1", host(1)).seeds("weir.test:7946"))
		if took := time.Since(began); took >= time.Second || a.Alone() || troubles(a) != "[]" {
			t.Errorf("after %s: alone %t, %s", took, a.Alone(), troubles(a))
		}
		b := w.start(2, new(resolver).set(0, nil, "2001:db8::2").seeds("weir.test:7946"))
		if got, want := troubles(b), "[[2001:db8::2]:7946: connection refused]"; got != want {
			t.Errorf("with only the other version: %s, want %s", got, want)
		}
		c := w.start(3, func(c *Config) {
			c.Bind = "[2001:db8::3]:7946"
			c.Transport = w.net.Transport(c.Bind)
		}, new(resolver).set(0, nil, "2001:db8::3", host(1)).seeds("weir.test:7946"))
		w.within(time.Second, "it joins by the other version", agree("n1:active n3:active", a, c))
	})
}

// A resolver waits 5 s for a silent name server before it asks the next.
func TestJoinsAlthoughLookupsAreSlow(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		w.start(1, noSeeds)
		dns := new(resolver).set(5*time.Second, nil, host(1))
		b := w.start(2, dns.seeds("one.test:7946", "two.test:7946", "three.test:7946"), func(c *Config) { c.JoinTimeout = 10 * time.Second })
		if _, ok := b.View().Member("n1"); !ok {
			t.Errorf("it starts alone: %s", troubles(b))
		}
	})
}

func TestLookupThatTimesOutGetsMoreTime(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.start(1, noSeeds)
		dns := new(resolver).set(45*time.Second, nil, host(1))
		b := w.start(2, dns.seeds("weir.test:7946"))
		if got, want := troubles(b), "[weir.test:7946: DNS has not answered yet]"; !b.Alone() || got != want {
			t.Errorf("alone %t, %s; want %s", b.Alone(), got, want)
		}
		w.within(80*time.Second, "the second look-up joins them", agree("n1:active n2:active", a, b))
		dns.mu.Lock()
		defer dns.mu.Unlock()
		if dns.most != 1 {
			t.Errorf("%d look-ups of one name ran at the same time", dns.most)
		}
	})
}

func TestSeedKeepsItsAddressesWhileDNSFails(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		var log logged
		a := w.start(1, noSeeds)
		dns := new(resolver).set(0, nil, host(1), host(2))
		b := w.start(2, dns.seeds("weir.test:7946"), func(c *Config) { c.Log = log.logger() })

		dns.set(0, errServFail)
		time.Sleep(10 * time.Second)
		if got := troubles(b); got != "[]" {
			t.Errorf("it misses a member that it sees: %s", got)
		}
		const line = `"the name of a seed does not resolve; check --join and DNS" seed=weir.test error="lookup weir.test: server misbehaving" known_addresses=2`
		if !strings.Contains(log.String(), line) {
			t.Errorf("the log lacks %s:\n%s", line, log.String())
		}

		dns.set(time.Hour, errServFail)
		a.SetState(Leaving)
		if err := a.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.crash(1)
		time.Sleep(15 * time.Second)
		a = w.start(1, noSeeds)
		w.within(3*time.Second, "it finds the seed without waiting for DNS", agree("n1:active n2:active", a, b))

		dns.set(0, errNXDomain)
		w.within(time.Minute, "it forgets a name that is gone", func() bool { return troubles(b) == "[weir.test:7946: the name does not resolve]" })
	})
}

func TestSeedForgetsItsAddressesAfterADay(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		r := w.start(1, noSeeds)
		for age, want := range map[time.Duration]string{24*time.Hour - 1: "[10.0.0.2]", 24 * time.Hour: "[]"} {
			s := &seed{ips: []string{host(2)}, at: time.Now().Add(-age), lookup: attempt{err: errors.New("no answer")}}
			r.noteLookup(s)
			if got := fmt.Sprint(s.ips); got != want {
				t.Errorf("after %s: %s, want %s", age, got, want)
			}
		}
	})
}

func TestSeedKeepsItsAddressesAfterASlowNotFound(t *testing.T) {
	for delay, want := range map[time.Duration]string{
		999 * time.Millisecond: "[weir.test:7946: the name does not resolve]",
		time.Second:            "[]",
	} {
		virtually(t, func(t *testing.T, w *world) {
			w.start(1, noSeeds)
			dns := new(resolver).set(0, nil, host(1))
			r := w.start(2, dns.seeds("weir.test:7946"))
			dns.set(delay, errNXDomain)
			time.Sleep(time.Minute)
			if got := troubles(r); got != want {
				t.Errorf("after %s: %s, want %s", delay, got, want)
			}
		})
	}
}

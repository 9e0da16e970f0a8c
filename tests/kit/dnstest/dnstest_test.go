package dnstest

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"
)

func TestServerAnswersWithBothKindsOfAddresses(t *testing.T) {
	s := Start(t)
	s.Set("Nodes.test", "192.0.2.1", "2001:db8::1", "192.0.2.2")
	got, err := s.Resolver().LookupHost(t.Context(), "nodes.test.")
	slices.Sort(got)
	if want := []string{"192.0.2.1", "192.0.2.2", "2001:db8::1"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestServerFailsOnDemand(t *testing.T) {
	for _, c := range []struct {
		mode     Mode
		name     string
		notFound bool
	}{{Answer, "other.test.", true}, {NXDomain, "one.test.", true}, {ServFail, "one.test.", false}} {
		s := Start(t)
		s.Set("one.test", "192.0.2.1")
		s.SetMode(c.mode)
		_, err := s.Resolver().LookupHost(t.Context(), c.name)
		if failure, ok := errors.AsType[*net.DNSError](err); !ok || failure.IsNotFound != c.notFound || failure.IsTimeout {
			t.Errorf("mode %d, %s: %#v", c.mode, c.name, err)
		}
	}
}

func TestSilentServerCountsQueries(t *testing.T) {
	s := Start(t)
	s.Set("one.test", "192.0.2.1")
	s.SetMode(Silent)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for s.Queries("one.test") < 2 {
			time.Sleep(time.Millisecond)
		}
		cancel()
	}()
	if got, err := s.Resolver().LookupNetIP(ctx, "ip", "one.test."); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, %v; want no answer", got, err)
	}
}

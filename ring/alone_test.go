package ring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// troubles returns the errors of the last attempt to join others.
func troubles(r *Ring) string { return fmt.Sprint(r.JoinErrors()) }

func TestNodeThatReachesNoSeedIsAlone(t *testing.T) {
	secret := func(b byte) []Key { return []Key{Key(bytes.Repeat([]byte{b}, 32))} }
	nowhere := func(context.Context, string) ([]string, error) { return nil, errors.New("no such host") }
	for name, c := range map[string]struct {
		change    func(*Config)
		own, seen string // errors at the node, and at the one that it does not reach
	}{
		"closed port":         {func(c *Config) { c.Seeds = []string{"10.0.0.1:1"} }, "[10.0.0.1:1: connection refused]", "[]"},
		"name without host":   {func(c *Config) { c.Seeds, c.LookupHost = []string{"dns+weir.test:7946"}, nowhere }, "[weir.test:7946: the name does not resolve]", "[]"},
		"another secret":      {func(c *Config) { c.Keys = secret('b') }, "[10.0.0.1:7946: it has another secret]", "[10.0.0.2:7946: it has another secret]"},
		"no secret":           {func(c *Config) { c.Keys = nil }, "[10.0.0.1:7946: it has another secret]", "[10.0.0.2:7946: it has another secret, or that is not its --gossip port]"},
		"another label":       {func(c *Config) { c.Label = "blue" }, "[10.0.0.1:7946: it closes the connection, as a node with another --cluster does, or a port that is not for --gossip]", "[10.0.0.2:7946: it closes the connection, as a node with another --cluster does, or a port that is not for --gossip]"},
		"a host that is gone": {func(c *Config) { c.Seeds = []string{address(8)} }, "[10.0.0.8:7946: no answer]", "[]"},
	} {
		t.Run(name, func(t *testing.T) {
			virtually(t, func(t *testing.T, w *world) {
				w.net.Isolate(host(8))
				a := w.start(1, func(config *Config) {
					if config.Keys, config.Seeds = secret('a'), nil; c.seen != "[]" {
						config.Seeds = []string{address(2)}
					}
				})
				b := w.start(2, func(config *Config) {
					config.Keys, config.Seeds = secret('a'), []string{address(1)}
					c.change(config)
				})
				w.within(10*time.Second, "it is alone, and knows why", func() bool { return b.Alone() && troubles(b) == c.own })
				if c.seen == "[]" {
					return
				}
				w.within(10*time.Second, "the other node knows why", func() bool { return troubles(a) == c.seen })
			})
		})
	}
}

func TestAloneUntilAnotherMemberAppears(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a := w.start(1, func(c *Config) { c.Seeds = []string{address(2)} })
		if !a.Alone() {
			t.Error("it is not alone although its seed is down")
		}
		b := w.start(2)
		if a.Alone() || b.Alone() {
			t.Error("two nodes that see each other are alone")
		}
		w.crash(2)
		w.within(4*time.Second, "the survivor is alone", a.Alone)
		if got := troubles(a); got != "[10.0.0.2:7946: connection refused]" && got != "[10.0.0.2:7946: no answer]" {
			t.Errorf("%s", got)
		}
		b = w.start(2)
		w.within(time.Second, "both see both", agree("n1:active n2:active", a, b))
		if a.Alone() || b.Alone() {
			t.Error("they are alone although they see each other again")
		}
	})
}

// After a scale-down to one node its seeds are gone, but nothing is wrong.
func TestNotAloneAfterOthersHaveLeft(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, b := w.start(1), w.start(2)
		w.within(time.Second, "both see both", agree("n1:active n2:active", a, b))
		b.SetState(Leaving)
		w.within(time.Second, "it leaves", agree("n1:active n2:leaving", a))
		if err := b.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.crash(2)
		w.within(time.Second, "it is gone", agree("n1:active", a))
		for range 60 {
			time.Sleep(time.Second)
			if a.Alone() {
				t.Fatalf("alone: %s", troubles(a))
			}
		}
	})
}

func TestForgottenMemberStaysAwayUntilItStartsAgain(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, b, c := w.start(1), w.start(2), w.start(3)
		w.within(time.Second, "all see all", agree("n1:active n2:active n3:active", a, b, c))
		said := *c.metadata.Load()
		if a.Forget("n3") || a.Forget("nobody") {
			t.Error("a living or unknown member is forgotten")
		}
		w.crash(3)
		w.within(4*time.Second, "the crash is seen", agree("n1:active n2:active n3:failed", a, b))
		for _, r := range []*Ring{a, b} {
			if !r.Forget("n3") || r.Forget("n3") {
				t.Error("a failed member is not forgotten, or twice")
			}
		}
		w.within(time.Second, "it is forgotten", agree("n1:active n2:active", a, b))

		time.Sleep(deadGossip) // until gossip has forgotten it, too
		g := w.startStranger("n3", 4, said)
		for range 50 {
			_, _ = g.Join([]string{address(1)}) // whether it fails does not matter
			time.Sleep(100 * time.Millisecond)
			if !agree("n1:active n2:active", a, b)() {
				t.Fatalf("old gossip brings it back: %s", states(a))
			}
		}
		if err := g.Shutdown(); err != nil {
			t.Error(err)
		}
		c = w.start(3)
		w.within(5*time.Second, "its next run has joined", agree("n1:active n2:active n3:active", a, b, c))
	})
}

// An operator has forgotten a node that was only cut off.
func TestForgottenMemberThatLivesComesBack(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, b, c := w.start(1), w.start(2), w.start(3)
		w.within(time.Second, "all see all", agree("n1:active n2:active n3:active", a, b, c))
		w.net.Isolate(host(3))
		w.within(5*time.Second, "they take it for dead", agree("n1:active n2:active n3:failed", a, b))
		a.Forget("n3")
		b.Forget("n3")
		w.net.Reconnect(host(3))
		w.within(forgetTime+10*time.Second, "it is a member again", agree("n1:active n2:active n3:active", a, b, c))
	})
}

// The survivor of two nodes is no longer alone once the other one is known to be gone for good.
func TestNotAloneAfterLastFailedMemberIsForgotten(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		a, b := w.start(1), w.start(2)
		w.within(time.Second, "both see both", agree("n1:active n2:active", a, b))
		w.crash(2)
		w.within(4*time.Second, "the survivor is alone", a.Alone)
		if !a.Forget("n2") || a.Alone() {
			t.Error("it is still alone")
		}
		time.Sleep(time.Minute)
		if a.Alone() {
			t.Error("it is alone again")
		}
	})
}

// Two nodes are dead, and the last living one has left in good order.
func TestForgetDoesNotMakeNodeAlone(t *testing.T) {
	r, now := newMemberTable(), time.Now()
	for _, name := range []string{"n2", "n3", "n4"} {
		r.alive(Member{Name: name, State: Active})
	}
	r.gone("n2", now)
	r.gone("n3", now)
	r.alive(Member{Name: "n4", State: Leaving})
	r.gone("n4", now)
	if r.alone.Load() || !r.forget("n2", now) || r.alone.Load() {
		t.Error("it is alone")
	}
}

package features

// This file has the features of the HTTP API that take slots, or wait for them.

import (
	"errors"
	"fmt"
	"time"
)

const (
	occupiedSlots = 700
	canWait       = `"can_wait":true`
)

// slot finds only its own slot occupied at each take, which shows that the previous release has worked.
var slot = Feature{Name: "a take and release of a slot", Policy: usualPolicy, Decisions: 2, play: func(c *caller) error {
	return c.takeAndRelease("slots", spentExactly("slots", 1))
}}

// lease is slot as the Go client takes it. Release 0.23 ignores the header, so that baseline takes an ordinary slot.
var lease = Feature{
	Name: "a take and release of a lease", Policy: usualPolicy, Decisions: 2, headers: "Weir-Renews: true\r\n", play: slot.play,
}

// crowdedSlot has as many counts as a call has requests. All callers share them.
var crowdedSlot = Feature{
	Name: fmt.Sprintf("a take and release beside %d occupied slots", occupiedSlots), Policy: usualPolicy, Decisions: 2,
	prepare: func(c *caller) error {
		c.setKeys(0)
		for range occupiedSlots {
			if _, err := c.post(decidePath, same(request(route("crowded"))), hasHold); err != nil {
				return err
			}
		}
		return nil
	},
	play: func(c *caller) error {
		c.setKeys(0)
		return c.takeAndRelease("crowded", spent("crowded", occupiedSlots+1, occupiedSlots+int64(c.through.Connections())))
	},
}

func (c *caller) takeAndRelease(path string, occupied check) error {
	takes, err := c.post(decidePath, same(request(route(path))), isAllowed, hasHold, occupied)
	if err != nil {
		return err
	}
	return c.release(path, takes)
}

func (c *caller) release(path string, takes []answer) error {
	_, err := c.post(decidePath, func(i int) string {
		return request(route(path), field("action", "release"), field("hold", takes[i].Hold))
	}, isAllowed)
	return err
}

// place is a request's place in a queue.
type place struct {
	name  string
	since time.Time // since is when the request has first asked.
}

// ask sends a request that can wait for each key, with the key's place if it has one.
func (c *caller) ask(path string, checks ...check) ([]answer, error) {
	now := time.Now()
	answers, err := c.post(decidePath, func(i int) string {
		p, waits := c.places[c.keys[i]]
		if !waits {
			return request(route(path), canWait)
		}
		return request(route(path), canWait, field("place", p.name), fmt.Sprintf(`"waited":%.3f`, now.Sub(p.since).Seconds()))
	}, checks...)
	for i, a := range answers {
		key := c.keys[i]
		if a.Place == "" {
			delete(c.places, key)
		} else if _, waits := c.places[key]; !waits {
			c.places[key] = place{a.Place, now}
		}
	}
	return answers, err
}

// waitForSlot lets one request take a count's only slot, and a second one wait for it. Both release it.
var waitForSlot = Feature{
	Name: "a request that waits for a slot", Policy: waitingPolicy, IsRecent: true, Decisions: 5,
	play: func(c *caller) error {
		first, err := c.ask("queue", hasHold)
		if err != nil {
			return err
		}
		if _, err := c.ask("queue", hasPlace); err != nil {
			return err
		}
		if err := c.release("queue", first); err != nil {
			return err
		}
		second, err := c.ask("queue", hasHold)
		if err != nil {
			return err
		}
		return c.release("queue", second)
	},
}

// manyWaiters lets all keys wait in one queue. They ask again without the pause that weir tells them.
var manyWaiters = Feature{
	Name: "the asks of 5,000 waiters", Policy: waitingPolicy, IsRecent: true, Decisions: 1, Lapses: true,
	prepare: (*caller).occupyLongQueue,
	play: func(c *caller) error {
		_, err := c.ask("long_queue", hasPlace)
		return err
	},
}

// occupyLongQueue takes all slots of the count. The other requests of its call get no place, because they cannot wait.
func (c *caller) occupyLongQueue() error {
	c.setKeys(0)
	answers, err := c.post(decidePath, same(request(route("long_queue"))))
	if err != nil {
		return err
	}
	if answers[len(answers)-1].Allowed {
		return errors.New("one call has not occupied all slots")
	}
	return nil
}

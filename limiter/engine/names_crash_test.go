package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/ring"
)

// withFullNames runs a test on nodes a and b, while c is down and the names are full of invented keys whose requests were
// refunded.
func withFullNames(t *testing.T, test func(*testing.T, *crowd)) {
	withReplicas(t, func(t *testing.T, c *crowd) {
		c.CutOff("c")
		c.Limiters = c.Limiters[:2]
		c.run(2 * time.Second)
		c.flood(250)
		time.Sleep(10 * time.Second) // the tables drop the empty counts
		test(t, c)
	})
}

// crashB ends node b, and leaves a to answer.
func (c *crowd) crashB() {
	c.CutOff("b")
	time.Sleep(time.Second) // node a takes in its new view
	c.Limiters = c.Limiters[:1]
}

func (c *crowd) addCustomersAtB() {
	for i := range 30 {
		c.use(1, "monthly", fmt.Sprint("customer", i), 7)
	}
	c.run(6 * time.Second)
}

func TestCrashWithWaitingCustomersLeavesAGap(t *testing.T) {
	withFullNames(t, func(t *testing.T, c *crowd) {
		c.addCustomersAtB()
		same(t, "while their node lives", c.gaps(), "[] []")
		same(t, "dismissed too early", fmt.Sprint(c.Next().DismissUsageGaps(t.Context())), "0 <nil>")
		c.crashB()
		same(t, "after the crash", c.gaps(), "[monthly] []")
		c.On("02-10")
		same(t, "in the next period", c.gaps(), "[] [monthly]")
		same(t, "dismissed", fmt.Sprint(c.Next().DismissUsageGaps(t.Context())), "1 <nil>")
		same(t, "afterwards", c.gaps(), "[] []")
	})
}

func TestDismissalWhileANodeIsSilentHidesNoLaterCrash(t *testing.T) {
	withFullNames(t, func(t *testing.T, c *crowd) {
		c.addCustomersAtB()
		c.SetState("b", ring.Failed)
		time.Sleep(time.Second)
		same(t, "dismissed", fmt.Sprint(c.Limiters[0].DismissUsageGaps(t.Context())), "1 <nil>")
		c.SetState("c", ring.Failed)
		c.run(6 * time.Second)
		c.crashB()
		same(t, "after the crash", c.gaps(), "[monthly] []")
	})
}

func TestCrashLeavesNoGapUnlessACustomerWaits(t *testing.T) {
	for name, before := range map[string]func(*crowd){
		"only strangers have waited": func(c *crowd) { c.run(6 * time.Second) },
		"the customers have got their records": func(c *crowd) {
			c.addCustomersAtB()
			c.purge()
			c.run(4 * time.Second)
			same(c.T, "the list", c.summary(), "30 210 true")
		},
		"a slow request was refunded": func(c *crowd) {
			c.use(1, "monthly", "slow", 1)
			c.run(6 * time.Second)
			c.Ask("monthly", "slow", `"action":"refund","cost":1`)
			c.run(4 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFullNames(t, func(t *testing.T, c *crowd) {
				before(c)
				c.crashB()
				same(t, "gaps", c.gaps(), "[] []")
			})
		})
	}
}

func TestPurgeRecordsNoWaitingNameWhoseCountItHasDropped(t *testing.T) {
	withFullNames(t, func(t *testing.T, c *crowd) {
		c.run(2 * time.Second)
		for i := range 20 {
			c.use(1, "monthly", fmt.Sprint("invented", i), 1)
		}
		c.use(1, "monthly", "acme", 7)
		c.Clusters[0].Purge(t.Context(), 1, false)
		c.purge()
		c.run(4 * time.Second)
		recorded := 0
		for periods := range c.Limiters[0].Engine().Names.All() {
			if strings.HasPrefix(periods[0].Key().Value("org"), "invented") {
				recorded++
			}
		}
		same(t, "recorded names of dropped counts", recorded, 0)
		same(t, "the list", c.summary(), "1 7 false")
	})
}

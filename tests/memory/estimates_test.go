package memory

import (
	"fmt"
	"syscall"
	"testing"

	"weir/tests/kit/nodetest"
)

const coupon = `"buckets":["coupons"]`

// Each flood is three times as large as one that fills the node.
func TestNodeKeepsLimitsDuringFloods(t *testing.T) {
	for _, mib := range []int{256, 512} {
		t.Run(fmt.Sprint(mib), func(t *testing.T) { keepLimitsDuringFloods(t, mib) })
	}
}

func keepLimitsDuringFloods(t *testing.T, mib int) {
	c := newCluster(t, 1, mib).start()
	passes := func(fields string) (n int) {
		for range 20 {
			text, err := post(c.net.At(1, 8080)+"/v1/decide", "{"+fields+`,"params":{"org":"victim"}}`)
			must(t, err)
			if nodetest.Parse[nodetest.Decision](t, text).Allowed {
				n++
			}
		}
		return n
	}
	same(t, "coupons before the floods", passes(coupon), 1)
	send(t, c.addresses(), short, 2_200_000*mib/256, login, coupon)
	guesses := passes(login)
	same(t, "from 1 to 5 guesses pass", 1 <= guesses && guesses <= 5, true)

	must(t, c.nodes[0].Cmd.Process.Signal(syscall.SIGTERM))
	same(t, "exit status", c.nodes[0].Wait(), 0)
	c.start()
	send(t, c.addresses(), uuid, 300_000, login, coupon)
	same(t, "guesses after a restart", passes(login), 0)
	same(t, "coupons after it", passes(coupon), 0)
}

// The first flood fills the node twice. Each key of the second is refunded, and these are four times as many as the credits hold.
func TestNodeSurvivesAFloodThatFillsItsCredits(t *testing.T) {
	const page, refundedPage = `"buckets":["pages"]`, `"buckets":["pages"],"action":"refund"`
	for _, mib := range []int{256, 512} {
		t.Run(fmt.Sprint(mib), func(t *testing.T) {
			c := newCluster(t, 1, mib).start()
			ask := func(org, fields string) nodetest.Decision {
				text, err := post(c.net.At(1, 8080)+"/v1/decide", fmt.Sprintf(`{%s,"params":{"org":%q}}`, fields, org))
				must(t, err)
				return nodetest.Parse[nodetest.Decision](t, text)
			}
			passes := func(org string, isRefunded bool) (n int) {
				for range 20 {
					if !ask(org, page).Allowed {
						continue
					}
					n++
					if isRefunded {
						ask(org, refundedPage)
					}
				}
				return n
			}
			fills := mib << 20 / 2 / 93 / 2 // invented keys get half of the capacity
			send(t, c.addresses(), short, 2*fills, page, coupon)
			send(t, c.addresses(), uuid, fills, page, refundedPage)
			first := ask(fmt.Sprintf(uuid, 0), page+`,"action":"peek"`)
			same(t, "the first key's credit is displaced", first.Buckets[0].Remaining < 5, true)
			same(t, "refunded requests", passes("honest", true), 20)
			guesses := passes("victim", false)
			same(t, "from 1 to 5 guesses pass", 1 <= guesses && guesses <= 5, true)

			must(t, c.nodes[0].Cmd.Process.Signal(syscall.SIGTERM))
			same(t, "exit status", c.nodes[0].Wait(), 0)
			c.start()
			send(t, c.addresses(), long, fills/4, page, refundedPage)
			same(t, "refunded requests after a restart", passes("honest", true), 20)
			same(t, "guesses after it", passes("victim", false), 0)
		})
	}
}

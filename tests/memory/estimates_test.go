package memory

import (
	"syscall"
	"testing"

	"weir/tests/kit/nodetest"
)

const coupon = `"buckets":["coupons"]`

// Each flood is three times as large as one that fills the node.
func TestNodeKeepsLimitsDuringFloods(t *testing.T) {
	c := newCluster(t, 1, 256).start()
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
	send(t, c.addresses(), short, 2_200_000, login, coupon)
	guesses := passes(login)
	same(t, "from 1 to 5 guesses pass", 1 <= guesses && guesses <= 5, true)

	must(t, c.nodes[0].Cmd.Process.Signal(syscall.SIGTERM))
	same(t, "exit status", c.nodes[0].Wait(), 0)
	c.start()
	send(t, c.addresses(), uuid, 300_000, login, coupon)
	same(t, "guesses after a restart", passes(login), 0)
	same(t, "coupons after it", passes(coupon), 0)
}

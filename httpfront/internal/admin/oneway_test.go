package admin_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/ring"
	"weir/tests/kit/fabric"
)

func TestEveryStatusNamesTheNodeThatCannotBeReached(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		two := setup{Rules: oneBucket, Members: []ring.Member{member("n1", ring.Active), member("n2", ring.Active)}}
		n1 := w.Start(two)
		two.Name = "n2"
		n2 := w.Start(two)
		w.Settle(n1)
		w.Net.Block(fabric.Anyone, two.Members[1].RPC)
		time.Sleep(7 * time.Second)
		want := func(callers string) string {
			text := "calls out, but " + callers + " cannot reach it, so limits may be too high. Open n2:7946 and n2:7947 to all nodes. " +
				"If its address has changed, restart it with the right --advertise"
			return fmt.Sprint([]faultRow{{Member: "n2", Kind: "slow", Text: text}})
		}
		isOfSetup := func(f faultRow) bool { return f.Kind == "other_policy" }
		same(t, "at n1", fmt.Sprint(slices.DeleteFunc(describe(n1).Faults, isOfSetup)), want("n1"))
		same(t, "at n2", fmt.Sprint(slices.DeleteFunc(describe(n2).Faults, isOfSetup)), want("the other nodes"))
	})
}

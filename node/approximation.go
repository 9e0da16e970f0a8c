package node

import (
	"fmt"
	"math"
)

// describeApproximation returns the text of the fault of a node that has approximate counts, or "" if it has none.
func (n *Node) describeApproximation() string {
	wrong := n.cluster.SketchErrors()
	if n.cluster.Room().Sketch().Bytes() == 0 && wrong.Exhausted == 0 {
		return ""
	}
	describe := func(share float64) string {
		if share < 0.01 {
			return "under 1 %"
		}
		return fmt.Sprintf("about %.0f %%", math.Round(100*share))
	}
	text := "estimates the counts of keys that had no room. The estimates wrongly take at least a third of the limit from " +
		describe(wrong.Inflated) + " of new keys, and all of it from " + describe(wrong.Exhausted)
	if wrong.ForgottenRefunds > 0 {
		text += fmt.Sprintf(". They have had no room for %d of their refunds, so keys that rely on refunds may be locked out",
			wrong.ForgottenRefunds)
	}
	return text
}

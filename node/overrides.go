package node

import (
	"fmt"

	"weir/internal/english"
	"weir/internal/faults"
	"weir/policy/file"
)

// checkOverrides reports a fault while the policy cannot apply some overrides, and returns its text. The text names no
// customer, because the log shows it.
func (n *Node) checkOverrides() string {
	text := ""
	if inert := n.limiter.CustomerService().Previewer.Inert(); inert.Count > 0 {
		text = fmt.Sprintf("has %s that its policy cannot apply, so customers may have the wrong limits (%s). "+
			"Put the name back into the policy, or change the overrides; weir override list marks them",
			english.Plural(int64(inert.Count), "inert override"), inert.First[0].Cause)
	}
	n.setVaryingFault(faults.Inert, text)
	return text
}

// warnOfOverrides returns the fault about inert overrides as a warning for a reload, or nil.
func (n *Node) warnOfOverrides() []file.Problem {
	if text := n.checkOverrides(); text != "" {
		return []file.Problem{{Text: "this node " + text}}
	}
	return nil
}

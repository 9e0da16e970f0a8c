package holder

import (
	"fmt"
	"strings"
	"testing"

	"weir/rpc"
)

func TestPathTriesOtherNodesAfterAFailure(t *testing.T) {
	for _, c := range []struct {
		what           string
		owner, replica string
		lost           string // nodes whose circuit is open
		answers        string // one for each send: a name is a redirect, "-" a failure
		sends          string // receiver and hop, and after a "!" the node that failed
		failedOver     bool
	}{
		{"decided at once", "A", "B", "", "", "A0", false},
		{"redirected", "A", "B", "", "C", "A0 C1", false},
		{"redirected to a dead node: a third send", "A", "B", "", "C-", "A0 C1 A1!C", true},
		{"no fourth send", "A", "B", "", "C--", "A0 C1 A1!C .", true},
		{"the owner is dead", "A", "B", "", "-", "A0 B1!A", true},
		{"owner and replica are dead", "A", "B", "", "--", "A0 B1!A .", true},
		{"redirected to the replica, which is dead", "A", "B", "", "B-", "A0 B1 A1!B", true},
		{"the replica redirects, after a failure", "A", "B", "", "-C", "A0 B1!A .", true},
		{"redirected twice", "A", "B", "", "CD", "A0 C1 A1!C", true},
		{"redirected to no node", "A", "B", "", "0", "A0 B1!A", true},
		{"no replica", "A", "", "", "-", "A0 .", false},
		{"no owner", "", "", "", "", "self0", false},
		{"this node is the owner, and fails", "self", "B", "", "-", "self0 B1!self", true},
		{"the circuit to the owner is open", "A", "B", "A", "", "B1!A", true},
		{"both circuits are open: both are tried", "A", "B", "AB", "--", "B1!A A1!B .", true},
		{"the circuit is open and there is no replica", "A", "", "A", "-", "A0 .", false},
		{"this node needs no circuit", "self", "B", "self", "", "self0", false},
	} {
		t.Run(c.what, func(t *testing.T) {
			named := func(name string) rpc.Node {
				if name == "" || name == "0" {
					return rpc.Node{}
				}
				return id(name)
			}
			peers := NewPeers(id("self"), 1, SilenceLimit, firstTime)
			peers.SetPlacement(firstTime, &Placement{Others: []Member{{named("A"), Active}, {named("B"), Active}}, Owners: []rpc.Node{named(c.owner)}, Replicas: []rpc.Node{named(c.replica)}})
			for _, name := range []string{"self", "A", "B"} {
				if strings.Contains(c.lost, name) {
					peers.NoteDisconnected(firstTime, id(name))
				}
			}
			p := peers.Path(0)
			var sends []string
			send := func() {
				s := fmt.Sprintf("%s%d", p.To.Name, p.Hop)
				if !p.Failed.IsZero() {
					s += "!" + p.Failed.Name
				}
				sends = append(sends, s)
			}
			send()
			for answer := range strings.SplitSeq(c.answers, "") {
				on := false
				if answer == "-" {
					on = p.Fail()
				} else {
					on = p.Redirect(named(answer))
				}
				if !on {
					sends = append(sends, ".")
					break
				}
				send()
			}
			expect(t, "sends", strings.Join(sends, " "), c.sends)
			expect(t, "failed over", p.FailedOver(), c.failedOver)
		})
	}
}

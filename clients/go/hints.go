package weir

import (
	"hash/maphash"
	"slices"
	"strings"
)

// A node that forwards a single request names itself and the owner in the header Weir-Hop. The client
// sends that caller's next single request to the owner, if it is one of its nodes. A wrong hint costs
// only that hop, so callers may share an entry.

// hint is an entry of nodePool.owners; 0 means none.
type hint uint16

var hintSeed = maphash.MakeSeed()

func hintOf(caller string) hint {
	if caller == "" {
		return 0
	}
	return max(1, hint(maphash.String(hintSeed, caller)))
}

// learn notes the header Weir-Hop of a node's answer.
func (p *nodePool) learn(from *node, h hint, hop string) {
	name, owner, ok := strings.Cut(hop, " ")
	if !ok || len(p.all) == 1 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if from.name = name; p.owners == nil {
		p.owners = new([1 << 16]uint8)
	}
	p.owners[h] = uint8(1 + slices.IndexFunc(p.all, func(n *node) bool { return n.name == owner }))
}

// prefer moves the hinted node to the front, unless it may hang, or the call tests a failed node.
func (p *nodePool) prefer(nodes []*node, h hint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if h == 0 || p.owners == nil || p.owners[h] == 0 {
		return
	}
	owner := p.all[p.owners[h]-1]
	if i := slices.Index(nodes, owner); i > 0 && !nodes[0].failed && !owner.failed && !owner.abandoned && owner.calls < maxCalls {
		copy(nodes[1:], nodes[:i])
		nodes[0] = owner
	}
}

package weir

import (
	"hash/maphash"
	"math"
	"slices"
	"strings"
)

// A node that does not own a request's counts must forward it, which costs a hop. So the answer to a single request has hints.
// Weir-Hop names the owner of its first bucket, unless that is the node itself. Weir-Shared names the owner of a bucket that
// callers share. The client sends a caller's next single request to the node in Weir-Hop. A new caller's request goes to the node
// in Weir-Shared, if the client has seen its target before. A wrong hint costs only a hop.

// hint holds the hashes of a request's caller and target, under which the client remembers its owners. 0 means none.
type hint struct{ caller, target uint32 }

// hintHeaders are the values of Weir-Hop and Weir-Shared: the names of the node and of an owner, with a space between.
type hintHeaders struct{ hop, shared string }

var hintSeed = maphash.MakeSeed()

func hintOf(r *Request) (h hint) {
	if caller := r.Caller.key(); caller != "" {
		h.caller = max(1, uint32(maphash.String(hintSeed, caller)))
	}
	path, _, _ := strings.Cut(r.Path, "?")
	sum := maphash.String(hintSeed, path)
	if path == "" {
		sum = maphash.String(hintSeed, r.Route)
		for name, value := range r.Params {
			sum += maphash.Comparable(hintSeed, [2]string{name, value})
		}
	}
	h.target = max(1, uint32(sum))
	return h
}

// ownerTable remembers nodes by key. A key displaces others with the same lower 16 bits.
type ownerTable [1 << 16]struct {
	tag  uint8 // tag has further bits of the key, to detect collisions.
	node uint8 // node is 1 + the index in nodePool.all, or 0 for an empty entry.
}

// set remembers the index of a node, or forgets the key if that is -1.
func (t *ownerTable) set(key uint32, index int) {
	if e := &t[uint16(key)]; key != 0 && index < math.MaxUint8 {
		e.tag, e.node = uint8(key>>16), uint8(index+1)
	}
}

// get returns the index of a node, or -1.
func (t *ownerTable) get(key uint32) int {
	if e := t[uint16(key)]; key != 0 && e.tag == uint8(key>>16) {
		return int(e.node) - 1
	}
	return -1
}

// owners holds the hints that a client has received.
type owners struct{ byCaller, byTarget ownerTable }

// learn notes the hints in a node's answer.
func (p *nodePool) learn(from *node, h hint, headers hintHeaders) {
	if p.notePrimary(from, headers.hop) {
		return
	}
	name, first, hops := strings.Cut(headers.hop, " ")
	self, shared, shares := strings.Cut(headers.shared, " ")
	if !hops {
		name, first = self, self
	}
	if !hops && !shares || name == "" || first == "" || len(p.all) == 1 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if from.name = name; p.owners == nil {
		p.owners = new(owners)
	}
	p.owners.byCaller.set(h.caller, p.indexOf(first))
	if shared != "" {
		p.owners.byTarget.set(h.target, p.indexOf(shared))
	}
}

func (p *nodePool) indexOf(name string) int {
	return slices.IndexFunc(p.all, func(n *node) bool { return n.name == name })
}

// ownerOf returns the node that a hint names, or nil. A primary overrules all hints. The caller must hold p.mu.
func (p *nodePool) ownerOf(h hint) *node {
	if p.owners == nil || p.hasPrimary() {
		return nil
	}
	index := p.owners.byCaller.get(h.caller)
	if index < 0 {
		index = p.owners.byTarget.get(h.target)
	}
	if index < 0 {
		return nil
	}
	return p.all[index]
}

// hintOfBatch returns the hint of a call. Only a single request that may be repeated has one.
func hintOfBatch(batch []*queuedRequest) hint {
	if len(batch) > 1 || batch[0].kind.action.mustNotRepeat() {
		return hint{}
	}
	return batch[0].hint
}

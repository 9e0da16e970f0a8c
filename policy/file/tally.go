package file

import "go.yaml.in/yaml/v3"

// tally counts the values that a document would expand to, without expanding it. It visits each node once, and stops at
// maxValues. It leaves out the moves of merged entries, so it never counts more than the [expander] does.
type tally struct {
	values int
	copies int // copies is the part of values that aliases add.
	line   int // line is the line of the last node that was counted.
	// anchors has the number of values of each anchor. That is 0 while the anchor is being counted, because it may contain itself.
	anchors map[*yaml.Node]int
}

// tallyOf counts a document. used is the number of values of the files that share its bound.
func tallyOf(document *yaml.Node, used int) tally {
	t := tally{values: used, anchors: make(map[*yaml.Node]int)}
	t.add(document.Content[0])
	return t
}

func (t *tally) exceeded() bool { return t.values >= maxValues }

func (t *tally) add(n *yaml.Node) {
	if t.exceeded() {
		return
	}
	t.line = n.Line
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if size, isCounted := t.anchors[n]; isCounted {
		t.values += size
		t.copies += size
		return
	}
	if n.Anchor != "" {
		t.anchors[n] = 0
	}
	before := t.values
	t.values += weightOf(n)
	for _, child := range n.Content {
		t.add(child)
	}
	if n.Anchor != "" {
		t.anchors[n] = t.values - before
	}
}

// weightOf returns as how many values a node counts, without its children.
func weightOf(n *yaml.Node) int { return 1 + len(n.Value)/valueBytes }

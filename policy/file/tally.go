package file

import "go.yaml.in/yaml/v3"

// tally counts the values that a document would expand to, without expanding it. It visits each node once, and stops at
// maxValues.
type tally struct {
	// values leaves out the work of merge keys, so it never exceeds what the [expander] counts.
	values  int
	aliased int // aliased is the part of values that aliases add.
	merged  int // merged counts the fields that merge keys move into their mappings, including those that are overridden.
	line    int // line is the line of the last node that was counted.
	// anchors has the size of each anchor. That is zero while the anchor is being counted, because it may contain itself.
	anchors map[*yaml.Node]anchorSize
}

// anchorSize is what each alias of an anchor adds to a tally.
type anchorSize struct {
	values, merged int
	fields         int // fields is how many fields a merge key takes from the anchor.
}

// tallyOf counts a document. used is the number of values of the files that share its bound.
func tallyOf(document *yaml.Node, used int) tally {
	t := tally{values: used, anchors: make(map[*yaml.Node]anchorSize)}
	t.add(document.Content[0])
	return t
}

func (t *tally) exceeded() bool { return t.values >= maxValues }

// add counts a node, and returns how many fields a merge key would take from it.
func (t *tally) add(n *yaml.Node) (fields int) {
	if t.exceeded() {
		return 0
	}
	t.line = n.Line
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.Anchor == "" {
		return t.addContent(n)
	}
	if size, isCounted := t.anchors[n]; isCounted {
		t.values += size.values
		t.aliased += size.values
		t.merged += size.merged
		return size.fields
	}
	t.anchors[n] = anchorSize{}
	before := *t
	fields = t.addContent(n)
	t.anchors[n] = anchorSize{t.values - before.values, t.merged - before.merged, fields}
	return fields
}

// addContent is [tally.add] for a node that is visited for the first time.
func (t *tally) addContent(n *yaml.Node) (fields int) {
	t.values += weightOf(n)
	for i, child := range n.Content {
		inner := t.add(child)
		switch {
		case n.Kind == yaml.SequenceNode:
			fields += inner
		case i%2 == 0: // The child is the name of a field.
		case isMergeKey(n.Content[i-1]):
			fields += inner
			t.merged += inner
		default:
			fields++
		}
	}
	return fields
}

// weightOf returns as how many values a node counts, without its children.
func weightOf(n *yaml.Node) int { return 1 + len(n.Value)/valueBytes }

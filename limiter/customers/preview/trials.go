package preview

import (
	"fmt"
	"slices"

	"weir/internal/english"
	"weir/limiter/engine"
	"weir/policy"
)

// doubts collects the routes whose requests may lack a part of the key of a bucket that leaves shadow mode, with those parts
// and buckets. Each such route is a doubt. All of them share one line of the preview.
type doubts struct {
	routes, parts, buckets []string
}

func (d *doubts) add(route, part, bucket string) {
	d.routes = appendOnce(d.routes, route)
	d.parts = appendOnce(d.parts, part)
	d.buckets = appendOnce(d.buckets, bucket)
}

func appendOnce(list []string, name string) []string {
	if slices.Contains(list, name) {
		return list
	}
	return append(list, name)
}

// endings has the doubts about the end of shadow mode.
type endings struct {
	trials func() map[engine.Trial]engine.Seen // trials returns what shadow mode has seen on all nodes. It asks the other nodes only once.
	// lacking has the routes with requests that shadow mode has skipped, because they lacked the key.
	lacking []string

	ofAll     doubts // ofAll has the doubts that concern any request of a route.
	ofNamings doubts // ofNamings has the doubts that concern only requests which name the route, because a path would have the param.
}

// checkEndOfShadow is checkKey for a bucket that the route has in shadow mode today. Shadow mode has seen whether the route's
// requests send the bucket's key.
func (c *fileComparison) checkEndOfShadow(before, r *policy.Route, was, b *policy.Bucket) {
	if b.Shadow {
		return
	}
	e := &c.endings
	seen := e.trials()[engine.Trial{Route: before.Name, Bucket: b.Name, Namespace: c.before.Name}]
	for part, isInPath := range c.missingParts(before, r, b) {
		wasTried := before.Name == r.Name && slices.Contains(neededOn(before, was), part)
		switch {
		case wasTried && seen == engine.SeenWithKey:
		case isInPath:
			e.ofNamings.add(r.Name, part, b.Name)
		default:
			e.ofAll.add(r.Name, part, b.Name)
			if seen&engine.SeenWithoutKey != 0 {
				e.lacking = appendOnce(e.lacking, r.Name)
			}
			return
		}
	}
}

// listEndings notes the doubts that checkEndOfShadow has found.
func (c *fileComparison) listEndings() {
	if d := &c.endings.ofNamings; len(d.routes) > 0 {
		c.warnOfNaming(listFew(d.routes), listFew(d.parts), listFew(d.buckets))
	}
	d := &c.endings.ofAll
	if len(d.routes) == 0 {
		return
	}
	cause := describeNeed(listFew(d.parts), listFew(d.buckets))
	if len(d.routes) > 1 {
		cause = "their" + cause[len("its"):]
	}
	if lacking := c.endings.lacking; len(lacking) > 0 {
		cause += "; shadow mode has skipped requests of " + listFew(lacking)
	}
	c.invalidates(c.label(listFew(d.routes)), cause)
}

// listFew lists the first three names, and counts the others.
func listFew(names []string) string {
	const few = 3
	if more := len(names) - few; more > 0 {
		names = append(slices.Clone(names[:few]), fmt.Sprint(more, " more"))
	}
	return english.List(names, "and")
}

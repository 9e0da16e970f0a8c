package preview

import (
	"fmt"
	"slices"

	"weir/internal/english"
	"weir/limiter/engine"
	"weir/policy"
)

// routesAtRisk collects the routes whose requests may lack a part of the key of a bucket that leaves shadow mode, with those
// parts and buckets. All of them share one line of the preview.
type routesAtRisk struct {
	routes, parts, buckets []string
}

func (r *routesAtRisk) add(route, part, bucket string) {
	r.routes = appendOnce(r.routes, route)
	r.parts = appendOnce(r.parts, part)
	r.buckets = appendOnce(r.buckets, bucket)
}

func appendOnce(list []string, name string) []string {
	if slices.Contains(list, name) {
		return list
	}
	return append(list, name)
}

// shadowEndRisks has the routes whose requests may become invalid when buckets leave shadow mode.
//
// A bucket in shadow mode skips a request that lacks a part of its key, but an enforced one makes that request invalid.
type shadowEndRisks struct {
	// trials returns, for each route and bucket in shadow mode, whether any node has seen requests with the key or without it. It
	// asks the other nodes only once.
	trials func() map[engine.Trial]engine.Seen
	// lacking has the routes with requests that shadow mode has skipped, because they lacked the key. The preview names them as
	// evidence that the risk is real.
	lacking []string

	// ofAll has the routes for which any request may lack a part. The preview lists them among the edits that make requests
	// invalid.
	ofAll routesAtRisk
	// ofNamings has the routes for which only requests that name the route may lack a part, because a path would supply the param.
	// They cause only a warning.
	ofNamings routesAtRisk
}

// reviewEndOfShadow is reviewKey for a bucket that the route has in shadow mode today. Shadow mode has seen whether the route's
// requests send the bucket's key.
func (c *fileComparison) reviewEndOfShadow(before, r *policy.Route, was, b *policy.Bucket) {
	if b.Shadow {
		return
	}
	e := &c.shadowEnd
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

// listShadowEndRisks adds the routes that reviewEndOfShadow has found to the effect.
func (c *fileComparison) listShadowEndRisks() {
	if risk := &c.shadowEnd.ofNamings; len(risk.routes) > 0 {
		c.warnOfNaming(listFew(risk.routes), listFew(risk.parts), listFew(risk.buckets))
	}
	risk := &c.shadowEnd.ofAll
	if len(risk.routes) == 0 {
		return
	}
	cause := describeNeed(listFew(risk.parts), listFew(risk.buckets))
	if len(risk.routes) > 1 {
		cause = "their" + cause[len("its"):]
	}
	if lacking := c.shadowEnd.lacking; len(lacking) > 0 {
		cause += "; shadow mode has skipped requests of " + listFew(lacking)
	}
	c.invalidates(c.label(listFew(risk.routes)), cause)
}

// listFew lists the first three names, and counts the others.
func listFew(names []string) string {
	const few = 3
	if more := len(names) - few; more > 0 {
		names = append(slices.Clone(names[:few]), fmt.Sprint(more, " more"))
	}
	return english.List(names, "and")
}

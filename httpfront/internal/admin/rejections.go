package admin

import (
	"weir/httpfront/activity"
	"weir/limiter/engine"
)

// rejections returns the requests that this node has rejected since its start, because they lacked a value for a bucket.
func (a *Admin) rejections() (all []activity.Rejection) {
	for lack, n := range a.Limiter.Rejected() {
		all = append(all, activity.Rejection{Bucket: lack.Limit, Needs: lack.Field, Requests: n})
	}
	return all
}

// decisions returns the number of decisions by each bucket that has any.
func (a *Admin) decisions() map[string]uint64 {
	all := make(map[string]uint64)
	a.Engine.InForce().EachOutcome(func(name string, _ bool, o *engine.Outcomes) {
		if n := o.Allowed.Load() + o.Refused.Load() + o.ShadowRefused.Load(); n > 0 {
			all[name] = n
		}
	})
	return all
}

// warnOfBrokenBuckets logs the buckets that reject nearly all of their requests. The logger limits how often a line appears.
func (a *Admin) warnOfBrokenBuckets() {
	for _, r := range a.Activity.Broken() {
		a.Log.Warn("nearly all requests of a bucket are invalid, so the API fails them; "+
			"send the field, or correct the bucket's key in the policy",
			"bucket", r.Bucket, "needs", r.Needs, "last_minute", r.Requests)
	}
}

package policy

import "time"

// After returns the policy for a node that used another one before. Where a window has
// changed, checks name the bucket under the former window, so that its used units still
// count. The policy knows only the latest former window of a bucket.
func (p *Policy) After(before *Policy) *Policy {
	after := *p
	after.formers = make(map[string]time.Duration)
	windows := before.windows()
	for name, window := range p.windows() {
		former := windows[name]
		if former == window {
			former = before.formers[name]
		}
		if former != 0 {
			after.formers[name] = former
		}
	}
	return &after
}

// windows returns the windows of all buckets and rules. The policy file cannot give a bucket
// the name of a rule.
func (p *Policy) windows() map[string]time.Duration {
	windows := make(map[string]time.Duration)
	for _, b := range p.Buckets {
		windows[b.Name] = b.Window()
	}
	if p.Global != nil {
		windows[GlobalBucket] = p.Global.Window()
	}
	for _, rule := range p.OperationRules {
		if rule.Window() != 0 {
			windows[rule.Label] = rule.Window()
		}
	}
	for _, rule := range p.DescriptorRules() {
		windows[rule.Bucket] = rule.Limit.Rule.Window()
	}
	return windows
}

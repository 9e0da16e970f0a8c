package preview

// A policy is harmless only if all of its difference was examined. This file goes through every exported field of both
// policies, and lists each change that is neither examined elsewhere nor known to be harmless. So a field that is added
// later is "not checked" until it has a line here.

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"weir/limiter/engine"
	"weir/policy"
)

// These edits are known to be harmless:
//
//   - Comments, the order of entries, and the wording of answers, such as response, status and scope. Also notify, and
//     a new report unless the period is a month.
//   - A higher limit, a lower cost of a route, or a bucket without a condition that a route no longer lists. But an
//     override takes its window and the ratio of its burst from the policy, so the preview says if a higher limit
//     leaves such a customer with less.
//   - More exempt networks, credentials or statuses in refund_on, a new optional or exempt_from_global, no block_for,
//     or a switch that turns limits off.
//   - A new operation, or a new route whose requests already count in its buckets, through "*" or another route.
//   - A new bucket in shadow mode, unless it makes a route count in global. When you enforce it, the preview names the
//     routes whose requests may lack its key.

// harmless has the fields of a struct, by their Go names, whose changes need no line in the preview.
type harmless map[string]bool

// listEdits notes the edits whose effect the preview does not know.
func (c *comparison) listEdits() {
	before, after := c.world.policy, c.next.policy
	c.compareFields("the policy", before, after, harmless{
		"Global": true, "Buckets": true, "Routes": true, "Fallback": true, "Operations": true, "OperationRules": true, // see below
		"Credentials": true,                                    // see below
		"Fields":      true, "Response": true, "BuiltIn": true, // they only word an answer

		"TestMode":       after.TestMode,
		"Switches":       turnsNothingOn(before.Switches, after.Switches),
		"ExemptNetworks": containsAll(after.ExemptNetworks, before.ExemptNetworks),
	})
	for _, name := range before.Credentials {
		if !slices.Contains(after.Credentials, name) {
			c.invalidates("the policy", "the credential "+name+" is removed, so requests with it get 400")
		}
	}
	c.listBucketEdits()
	c.listRouteEdits()
	c.listRuleEdits()
}

func turnsNothingOn(before, after policy.Switches) bool {
	before.DisableRateLimits = before.DisableRateLimits || after.DisableRateLimits
	before.RelaxRegistrationRateLimits = before.RelaxRegistrationRateLimits || after.RelaxRegistrationRateLimits
	return before == after
}

func (c *comparison) listBucketEdits() {
	for _, b := range BucketsOf(c.world.policy) {
		next := c.successor(b)
		if next == nil {
			c.invalidates(b.Name, "the bucket is removed, so requests that name it get 400")
			continue
		}
		c.checkNamedKey(b, next)
		c.checkCost(b, next)
		if !c.keepsCounts(b) { // the effect says that it begins anew
			continue
		}
		c.checkPenalties(b, next)
		c.compareFields(b.Name, b, next, harmless{
			"Rule": true, "Flags": true, "Pace": true, "Shadow": true, "Period": true, // see policy.go
			"Index": true, "Section": true, "Quoted": true, "Scope": true, "Status": true, "Response": true, "Notify": true,

			"Optional":         next.Optional,
			"Report":           next.Report && !b.Period.IsMonth(), // it would join the counts of several billing days
			"ExemptFromGlobal": next.ExemptFromGlobal,
			"BlockFor":         next.BlockFor == nil,
			"Exempt":           containsAll(next.Exempt, b.Exempt),
			"RefundOn":         containsAll(next.RefundOn, b.RefundOn),
		})
	}
	for _, b := range BucketsOf(c.next.policy) {
		switch {
		case !c.isNew(b):
		case engine.Enforces(c.next.policy, b):
			c.leaveUnchecked(b.Name, "it is new, and enforced; try it with enforce: false")
		case b == c.next.policy.Global:
			c.leaveUnchecked(b.Name, "it is new, so requests need a caller")
		}
	}
}

// checkNamedKey notes a new part in the key of a bucket that no route lists, so that requests name it.
func (c *comparison) checkNamedKey(before, after *policy.Bucket) {
	i := slices.IndexFunc(neededParts(after), func(part string) bool { return !slices.Contains(neededParts(before), part) })
	if i < 0 || after.Shadow {
		return
	}
	isListed := slices.ContainsFunc(RoutesOf(c.next.policy), func(r *policy.Route) bool {
		return slices.ContainsFunc(r.Buckets, func(listed policy.RouteBucket) bool { return listed.Bucket == after })
	})
	if !isListed {
		c.invalidates(after.Name, "requests that name it now need "+neededParts(after)[i])
	}
}

// checkPenalties notes the end of shadow mode in a reported bucket with block_for. A customer whose penalty began in an
// earlier period may have no name in this one.
func (c *comparison) checkPenalties(before, after *policy.Bucket) {
	becomesEnforced := before.Shadow && !after.Shadow
	hasPenalties := before.BlockFor != nil && after.BlockFor != nil
	if becomesEnforced && before.Report && hasPenalties && c.mayHaveEarlierPenalty(before) {
		c.leaveUnchecked(after.Name, "it becomes enforced, and penalties from an earlier period are not listed")
	}
}

// mayHaveEarlierPenalty reports whether a customer of the previous period has a penalty, or one can outlast that list.
func (c *comparison) mayHaveEarlierPenalty(b *policy.Bucket) bool {
	if slices.Max(b.BlockFor) > b.Period.Length()/2 { // months differ in length
		return true
	}
	r := *c.Reader
	r.WithPenalties = true
	previous := engine.Selection{Buckets: func(other *policy.Bucket) bool { return other == b }, Previous: true}
	for k := range r.Read(r.Reported(previous)) {
		if k.Unread() || !k.PenaltyEnd.IsZero() {
			return true
		}
	}
	return r.Err() != nil
}

// checkCost notes what happens to requests if a bucket no longer counts the cost that they send.
func (c *comparison) checkCost(before, after *policy.Bucket) {
	if before.Cost != "" && !countsNamedCost(c.next.policy, before.Cost) {
		c.invalidates(before.Name, "no bucket counts costs."+before.Cost+" any more, so requests with it get 400")
	}
	countsAnother := before.CountsCost() && after.CountsCost() && before.Cost != after.Cost
	if !countsAnother {
		return
	}
	field, steps := "cost", ""
	if after.Cost != "" {
		field = "costs." + after.Cost
		if !countsNamedCost(c.world.policy, after.Cost) {
			steps = ", and one with it gets 400 today; first add a bucket on no route that counts " + field + ", and send both costs"
		}
	}
	c.effect.Warnings = appendNew(c.effect.Warnings, after.Name+": a request without "+field+" would count as 1"+steps)
}

func countsNamedCost(p *policy.Policy, name string) bool {
	return slices.ContainsFunc(p.Buckets, func(b *policy.Bucket) bool { return b.Cost == name })
}

// isNew reports whether the policy in force lacks a bucket of the next one.
func (c *comparison) isNew(b *policy.Bucket) bool {
	_, existed := c.world.policy.BucketOrGlobal(b.Name)
	return !existed
}

// listRuleEdits compares the rules of operations. A new operation is harmless, because no request could name it.
func (c *comparison) listRuleEdits() {
	former := make(map[string]*policy.OperationRule)
	for _, r := range c.world.policy.OperationRules {
		former[r.Label] = r
	}
	for _, r := range c.next.policy.OperationRules {
		_, hadOperation := c.world.policy.Operation(r.Operation)
		if before := former[r.Label]; before != nil {
			c.compareRule(before, r)
		} else if hadOperation {
			c.leaveUnchecked(r.Label, "the rule is new")
			c.checkRuleKey(r)
		}
		delete(former, r.Label)
	}
	for _, r := range c.world.policy.OperationRules {
		if _, stays := c.next.policy.Operation(r.Operation); !stays {
			c.invalidates(r.Operation, "the operation is removed, so its requests get 404")
		} else if former[r.Label] != nil {
			c.leaveUnchecked(r.Label, "the rule is removed")
		}
	}
}

// checkRuleKey notes a field of a rule's key that no rule of its operation requires today.
func (c *comparison) checkRuleKey(r *policy.OperationRule) {
	operation, _ := c.world.policy.Operation(r.Operation)
	var required []string
	for _, other := range operation.Rules {
		required = append(required, neededFields(other)...)
	}
	for _, field := range neededFields(r) {
		if !slices.Contains(required, field) {
			c.invalidates(r.Label, "its requests now need "+field)
			return
		}
	}
}

// neededFields returns what a request of an operation must have, or else the rule makes it invalid.
func neededFields(r *policy.OperationRule) (fields []string) {
	if r.Optional {
		return nil
	}
	for _, part := range r.Key {
		switch part {
		case policy.KeyParam:
		case policy.KeyIP, policy.KeyIP64, policy.KeySubnet:
			fields = append(fields, "subject.ip")
		default:
			fields = append(fields, "subject."+part.String())
		}
	}
	for _, name := range r.KeyParams {
		fields = append(fields, "params."+name)
	}
	return fields
}

func (c *comparison) compareRule(before, after *policy.OperationRule) {
	was, is := c.world.limitOfRule(before), c.next.limitOfRule(after)
	if is.isStricter(&was) {
		c.leaveUnchecked(after.Label, describeTightening("", &was, &is)+", and operations are not reported")
	}
	c.checkRuleKey(after)
	c.compareFields(after.Label, before, after, harmless{
		"Rule":  true, // see above
		"Index": true, "Notes": true, "Shape": true, "Code": true, "WaitUnit": true, "Scope": true, "Response": true,

		"Optional": after.Optional,
	})
}

// compareFields notes the exported fields in which two structs differ, unless they are harmless. It takes pointers.
func (c *comparison) compareFields(name string, before, after any, known harmless) {
	was, is := reflect.ValueOf(before).Elem(), reflect.ValueOf(after).Elem()
	for field, value := range was.Fields() {
		if !field.IsExported() || known[field.Name] {
			continue
		}
		if !reflect.DeepEqual(value.Interface(), is.FieldByIndex(field.Index).Interface()) {
			c.leaveUnchecked(name, fileName(field.Name)+" changes")
		}
	}
}

var innerCapital = regexp.MustCompile(`([a-z])([A-Z])`)

// fileName returns the name that a field of package policy has in a policy file.
func fileName(field string) string {
	switch field {
	case "Metered", "Cost":
		return "counts"
	case "KeyParams":
		return "key"
	case "TakeAll", "DefaultMode":
		return "mode"
	case "KeepSessions":
		return "global.effect"
	case "ExemptNetworks":
		return "client_ip.exempt"
	}
	return strings.ToLower(innerCapital.ReplaceAllString(field, "${1}_$2"))
}

func containsAll[T comparable](set, elements []T) bool {
	return !slices.ContainsFunc(elements, func(e T) bool { return !slices.Contains(set, e) })
}

package model

// This file has the limits outside of buckets and routes: operations, and the keys of /v1/check. The model knows only plain
// takes of these, which is enough to say whose counts they are, and which rule of an operation refuses.

import (
	"fmt"
	"slices"
	"time"
)

// Operation is an entry in the allowances of a file. The file is no copy of the built-in policy.
type Operation struct {
	Name  string
	Rules []Rule
}

// Rule is a rule of the kind quota. The model knows one subject for each account, so it counts every rule by account.
type Rule struct {
	Name   string
	Limit  int64
	Window time.Duration
	Code   string // Code is the only part of a refusal that the rule chooses.
}

// Check is a limit that a call of /v1/check brings along. Its kind is Window, Fixed or Rolling.
type Check struct {
	Namespace, Key string
	Kind           Kind
	Limit          int64
	Span           time.Duration
}

// Outcome is the answer to an operation or a check.
type Outcome struct {
	Invalid          string // the field of an error
	Allowed          bool
	Limit, Remaining int64
}

// OperationOutcome is the answer to an operation. It describes the rule that gives the refusal, or else the last rule.
type OperationOutcome struct {
	Outcome
	Rule string
	Wait time.Duration
}

// Operate takes one unit from each rule of an operation, or from none. No override or block may concern the account.
func (w *Weir) Operate(namespace, name, account string) OperationOutcome {
	file, exists := w.policy.Files[namespace]
	i := slices.IndexFunc(file.Operations, func(o Operation) bool { return o.Name == name })
	lacksPrefix := namespace == "" && len(file.Routes) == 0
	switch {
	case !exists, i < 0 && lacksPrefix:
		return OperationOutcome{Outcome: Outcome{Invalid: "namespace"}}
	case i < 0:
		return OperationOutcome{Outcome: Outcome{Invalid: "operation"}}
	}
	rules := file.Operations[i].Rules
	var checks []*check
	for _, rule := range rules {
		label := fmt.Sprintf("the rule %s/%s of %q", name, rule.Name, namespace)
		checks = append(checks, w.openOne(&Bucket{Name: label, Kind: Fixed, Limit: rule.Limit, Span: rule.Window}, key{account: account}))
	}
	if refusal, isRefused := refusalAmong(rules, checks); isRefused {
		return refusal
	}
	var last OperationOutcome
	for i, c := range checks {
		last = OperationOutcome{Outcome: outcomeOf(c.take(0)), Rule: rules[i].Name}
	}
	return last
}

// refusalAmong returns the refusal of an operation, if it has one. The first rule without a unit chooses the code. The caller is
// then told to come back when every rule with that code has a unit again.
func refusalAmong(rules []Rule, checks []*check) (refusal OperationOutcome, isRefused bool) {
	var code string
	for i, rule := range rules {
		r := checks[i].peek()
		if r.Allowed {
			continue
		}
		if !isRefused {
			code, isRefused = rule.Code, true
		}
		if rule.Code == code && r.RetryAfter > refusal.Wait {
			refusal = OperationOutcome{Outcome: outcomeOf(r), Rule: rule.Name, Wait: r.RetryAfter}
		}
	}
	return refusal, isRefused
}

// Check takes one unit from a key of /v1/check. Calls with the same key and kind must have the same span.
func (w *Weir) Check(c Check) Outcome {
	if _, exists := w.policy.Files[c.Namespace]; !exists {
		return Outcome{Invalid: "namespace"}
	}
	b := &Bucket{Name: fmt.Sprintf("the key %q of %q", c.Key, c.Namespace), Kind: c.Kind, Limit: c.Limit, Span: c.Span}
	return outcomeOf(w.openOne(b, key{}).take(0))
}

// openOne returns the check of a take of one unit.
func (w *Weir) openOne(b *Bucket, k key) *check {
	c := w.newCheck(b, k, &Request{Action: Take}, 1)
	c.open("")
	return c
}

func outcomeOf(r Result) Outcome {
	return Outcome{Allowed: r.Allowed, Limit: r.Limit, Remaining: r.Remaining}
}

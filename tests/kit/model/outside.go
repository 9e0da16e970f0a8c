package model

// This file has the limits outside of buckets and routes: operations, and the keys of /v1/check. The model knows only plain
// takes of these, which is enough to say whose counts they are.

import (
	"fmt"
	"slices"
	"time"
)

// Operation is an entry in the allowances of a file. It has one rule of the kind quota, which counts by account.
type Operation struct {
	Name   string
	Limit  int64
	Window time.Duration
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

// Operate takes one unit from an operation. No override or block may concern the account.
func (w *Weir) Operate(namespace, name, account string) Outcome {
	file, exists := w.policy.Files[namespace]
	i := slices.IndexFunc(file.Operations, func(o Operation) bool { return o.Name == name })
	lacksPrefix := namespace == "" && len(file.Routes) == 0
	switch {
	case !exists, i < 0 && lacksPrefix:
		return Outcome{Invalid: "namespace"}
	case i < 0:
		return Outcome{Invalid: "operation"}
	}
	o := file.Operations[i]
	b := &Bucket{Name: fmt.Sprintf("the operation %q of %q", name, namespace), Kind: Fixed, Limit: o.Limit, Span: o.Window}
	return w.takeOne(b, key{account: account})
}

// Check takes one unit from a key of /v1/check. Calls with the same key and kind must have the same span.
func (w *Weir) Check(c Check) Outcome {
	if _, exists := w.policy.Files[c.Namespace]; !exists {
		return Outcome{Invalid: "namespace"}
	}
	return w.takeOne(&Bucket{Name: fmt.Sprintf("the key %q of %q", c.Key, c.Namespace), Kind: c.Kind, Limit: c.Limit, Span: c.Span}, key{})
}

func (w *Weir) takeOne(b *Bucket, k key) Outcome {
	c := w.newCheck(b, k, &Request{Action: Take}, 1)
	c.open("")
	r := c.take(0)
	return Outcome{Allowed: r.Allowed, Limit: r.Limit, Remaining: r.Remaining}
}

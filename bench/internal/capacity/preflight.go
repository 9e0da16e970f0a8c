package capacity

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/bench/internal/load"
	weir "weir/clients/go"
	"weir/policy"
)

// peekBatch is the number of peeks in one call.
const peekBatch = 50

var errDegraded = errors.New("the node's answers are degraded without load; see weir status")

// peeked is the answer to a peek.
type peeked struct {
	Degraded bool          `json:"degraded"`
	Buckets  []weir.Bucket `json:"buckets"`
	Error    *weir.Problem `json:"error"`
}

// peek returns the units that remain in the counts of the requests. It fails if the node has other buckets or limits.
func peek(target load.Target, requests []*request) (map[*count]int64, error) {
	connection := target.Connect()
	defer connection.Close()
	remaining := make(map[*count]int64)
	for takes := range slices.Chunk(requests, peekBatch) {
		var peeks []*request
		for _, r := range takes {
			peeks = append(peeks, r.with(weir.Peek, ""))
		}
		answers, err := decide[peeked](connection, peeks)
		if err != nil {
			return nil, target.Explain(err)
		}
		for i, a := range answers {
			if err := a.check(takes[i]); err != nil {
				return nil, target.Explain(err)
			}
			for n, b := range a.Buckets {
				remaining[takes[i].spends[n].count] = remainingIn(b)
			}
		}
	}
	return remaining, nil
}

// Runs reports whether the target shows the buckets and limits of the policy on all its routes. It spends nothing.
func Runs(target load.Target, p *policy.Policy) bool {
	t, err := newTraffic(&Config{Policy: p, Callers: "session", Options: Options{Cost: 1}})
	if err != nil {
		return false
	}
	_, err = peek(target, t.samples)
	return err == nil
}

// remainingIn is negative for a count beyond its limit.
func remainingIn(b weir.Bucket) int64 {
	if b.Used > 0 {
		return int64(b.Limit - b.Used)
	}
	return int64(b.Remaining)
}

func (p *peeked) check(r *request) error {
	if p.Error != nil {
		return fmt.Errorf("the node runs another policy than --policy: it rejects %s with %q", r.Route, p.Error.Detail)
	}
	if p.Degraded {
		return errDegraded
	}
	var got, want []string
	for _, b := range p.Buckets {
		got = append(got, describeLimit(b.Bucket, int64(b.Limit), b.Enforced != nil))
	}
	for _, s := range r.spends {
		want = append(want, describeLimit(s.bucket.Name, s.rule.Limit(), s.bucket.Shadow))
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("the node runs another policy than --policy: %s has the limits %q there, and %q in the file", r.Route, strings.Join(got, ", "), strings.Join(want, ", "))
	}
	return nil
}

func describeLimit(bucket string, limit int64, isShadow bool) string {
	if isShadow {
		return fmt.Sprint(bucket, " ", limit, " in shadow mode")
	}
	return fmt.Sprint(bucket, " ", limit)
}

// checkJoined asks each target for the only unit of a new count. In one cluster, only the first gets it.
func checkJoined(targets []load.Target) error {
	body := fmt.Appendf(nil, `{"checks":[{"key":%q,"limit":1,"window":"5m"}]}`, Prefix+rand.Text())
	for i, target := range targets {
		var a answer
		connection := target.Connect()
		err := post(connection, "/v1/check", body, &a)
		connection.Close()
		switch {
		case err != nil:
			return target.Explain(err)
		case a.Degraded:
			return target.Explain(errDegraded)
		case a.Allowed && i > 0:
			return fmt.Errorf("%s and %s are not one cluster: both allowed a request under a limit of 1; check --join, and see weir status", targets[0].URL(), target.URL())
		}
	}
	return nil
}

package features

// This file has the calls of the HTTP API, and the checks of their answers.

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/bench/internal/load"
)

const decidePath = "/v1/decide"

// answer has the fields of a decision that the scripts need.
type answer struct {
	Allowed    bool            `json:"allowed"`
	Degraded   bool            `json:"degraded"`
	Error      json.RawMessage `json:"error"`
	Hold       string          `json:"hold"`
	Place      string          `json:"place"`
	ReservedAt json.RawMessage `json:"reserved_at"`
	Buckets    []count         `json:"buckets"`
	Checks     []count         `json:"checks"`
	Refundable []struct {
		Receipt string `json:"receipt"`
	} `json:"refundable"`
}

// count is the state of one bucket or check.
type count struct {
	Bucket    string `json:"bucket"`
	Limit     int64  `json:"limit"`
	Remaining int64  `json:"remaining"`
}

// A check returns an error unless an answer is the expected one. Its errors name no key, so that a run counts them as one.
type check func(*answer) error

// post makes one call with a request for each key, and checks all answers. The function returns the request for the i-th key, in
// which [load.Placeholder] stands for that key.
func (c *caller) post(path string, request func(i int) string, checks ...check) ([]answer, error) {
	requests := make([]string, len(c.keys))
	for i, key := range c.keys {
		requests[i] = strings.ReplaceAll(request(i), load.Placeholder, strconv.FormatUint(key, 10))
	}
	answers := make([]answer, 1)
	body := requests[0]
	var into any = &answers[0]
	if len(requests) > 1 {
		body = "[" + strings.Join(requests, ",") + "]"
		into = &answers
	}
	text, err := c.api.Post(path, []byte(body))
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return nil, err
	}
	if len(answers) != len(requests) {
		return nil, fmt.Errorf("%d requests got %d answers", len(requests), len(answers))
	}
	checks = append([]check{isDecided}, checks...)
	for i := range answers {
		c.isDegraded = c.isDegraded || answers[i].Degraded
		for _, check := range checks {
			if err := check(&answers[i]); err != nil {
				return nil, err
			}
		}
	}
	c.isRefused = !answers[0].Allowed
	return answers, nil
}

// same returns the same request for each key.
func same(request string) func(int) string { return func(int) string { return request } }

// request returns a request of the key's account with these further fields.
func request(fields ...string) string {
	return `{` + strings.Join(fields, ",") + `,"caller":{"account":"` + load.Placeholder + `","ip":"203.0.113.7"}}`
}

// route returns the field that names the route for GET of a path.
func route(path string) string { return `"route":"GET /` + path + `"` }

// field returns a field whose value is a string without special characters.
func field(name, value string) string { return `"` + name + `":"` + value + `"` }

func isDecided(a *answer) error {
	if a.Error != nil {
		return fmt.Errorf("the request is invalid: %s", a.Error)
	}
	return nil
}

func isAllowed(a *answer) error {
	if !a.Allowed {
		return errors.New("the request was refused")
	}
	return nil
}

func isRefused(a *answer) error {
	if a.Allowed {
		return errors.New("the request was allowed")
	}
	return nil
}

func hasHold(a *answer) error {
	if a.Hold == "" {
		return errors.New("the request has no slot")
	}
	return nil
}

func hasPlace(a *answer) error {
	if a.Allowed || a.Place == "" {
		return errors.New("the request does not wait")
	}
	return nil
}

// spent checks that so many units of a bucket are spent, at least and at most. The name of a check's bucket is "".
func spent(bucket string, least, most int64) check {
	return func(a *answer) error {
		counts := a.Buckets
		if bucket == "" {
			counts = a.Checks
		}
		i := slices.IndexFunc(counts, func(c count) bool { return c.Bucket == bucket })
		if i < 0 {
			return fmt.Errorf("the answer lacks the bucket %q", bucket)
		}
		if units := counts[i].Limit - counts[i].Remaining; units < least || units > most {
			return fmt.Errorf("the bucket %q has spent %d units, not %d to %d", bucket, units, least, most)
		}
		return nil
	}
}

// countsIn checks that any units of a bucket are spent.
func countsIn(bucket string) check { return spent(bucket, 1, math.MaxInt64) }

// spentExactly is [spent] for one number.
func spentExactly(bucket string, units uint64) check {
	return spent(bucket, int64(units), int64(units))
}

package features

// This file has the features of Envoy's port. Both domains allow a million requests a day.

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
)

const day = 24 * time.Hour

var envoyDraining = descriptor(plain.Name, "draining", func(untilReset time.Duration) error {
	if untilReset > time.Minute {
		return errors.New("the count does not drain")
	}
	return nil
})

var envoyFixed = descriptor("a fixed window", "fixed", func(untilReset time.Duration) error {
	if reset := time.Now().Add(untilReset); reset.Sub(reset.Round(day)).Abs() > 2*answerTimeout {
		return errors.New("the window does not end at midnight")
	}
	return nil
})

// descriptor returns a feature that sends one descriptor of a domain. The time until its reset shows the kind of its limit.
func descriptor(name, domain string, checkReset func(time.Duration) error) Feature {
	return Feature{Name: name, Policy: usualPolicy, Decisions: 1, play: func(c *caller) error {
		ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
		defer cancel()
		entry := &common.RateLimitDescriptor_Entry{Key: "caller", Value: strconv.FormatUint(c.keys[0], 10)}
		response, err := rls.NewRateLimitServiceClient(c.envoy).ShouldRateLimit(ctx, &rls.RateLimitRequest{
			Domain: domain, Descriptors: []*common.RateLimitDescriptor{{Entries: []*common.RateLimitDescriptor_Entry{entry}}},
		})
		if err != nil {
			return err
		}
		if response.OverallCode != rls.RateLimitResponse_OK || len(response.Statuses) != 1 {
			return fmt.Errorf("the answer is %s with %d statuses", response.OverallCode, len(response.Statuses))
		}
		status := response.Statuses[0]
		if status.LimitRemaining >= status.CurrentLimit.GetRequestsPerUnit() {
			return errors.New("the descriptor was not counted")
		}
		return checkReset(status.DurationUntilReset.AsDuration())
	}}
}

package preview_test

import (
	"fmt"
	"strings"
	"testing"

	"weir/limiter"
	"weir/tests/kit/limitertest"
)

func TestPreviewFindsOverridesThatAHigherLimitTightens(t *testing.T) {
	for _, key := range []string{"params.org", "params.org, caller"} {
		rules := "  m: {key: [" + key + "], %s}"
		limitertest.WithBuckets(t, fmt.Sprintf(rules, "limit: 10, window: 1m, burst: 50"), func(t *testing.T, s *limitertest.Nodes) {
			s.Set(limiter.Override{Limits: amounts{"m": 20}})
			const stricter = "m: it becomes stricter for 1 customer with an override; for org=acme, "
			for fields, want := range map[string]string{
				"limit: 20, window: 1m, burst: 100": "",
				"limit: 20, window: 1m, burst: 50":  stricter + "the burst of the limit falls from 100 to 50",
				"limit: 20, window: 2m, burst: 100": stricter + "the limit goes from 20 per 1m to 20 per 2m",
			} {
				same(t, fields, strings.Join(previewPolicy(s, fmt.Sprintf(rules, fields)).Unchecked, "; "), want)
			}
		})
	}
}

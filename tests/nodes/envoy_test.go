package nodes

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"weir/node/daemon"
	"weir/policy"
	"weir/policy/file"
	"weir/tests/kit/nodetest"
)

func TestEnvoyPortHasTLSAndNeedsATokenUnlessWaived(t *testing.T) {
	t.Parallel()
	request := &rls.RateLimitRequest{Domain: "shop", Descriptors: []*common.RateLimitDescriptor{
		{Entries: []*common.RateLimitDescriptor_Entry{{Key: "remote_address", Value: "192.0.2.1"}}},
	}}
	for noToken, want := range map[bool]string{false: "[Unauthenticated Unauthenticated 59]", true: "[59 58 57]"} {
		p := nodetest.NewCredentials(t)
		now := time.Now() // when the certificate is valid
		c := oneForEnvoy(t, protected(p), func(c *daemon.Config) { c.EnvoyNoToken, c.Now = noToken, func() time.Time { return now } })
		trust := credentials.NewTLS(p.Client(p.CA).Transport.(*http.Transport).TLSClientConfig)
		conn, err := grpc.NewClient(c.Nodes[0].EnvoyAddress(), grpc.WithTransportCredentials(trust))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		var got []any
		for _, token := range []string{"", nodetest.MetricsToken, nodetest.DecideToken} {
			ctx := t.Context()
			if token != "" {
				ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
			}
			if response, err := rls.NewRateLimitServiceClient(conn).ShouldRateLimit(ctx, request); err != nil {
				got = append(got, status.Code(err))
			} else {
				got = append(got, response.Statuses[0].LimitRemaining)
			}
		}
		same(t, fmt.Sprint("waived: ", noToken), fmt.Sprint(got), want)
	}
}

func TestDecisionsOfManyRulesHaveBoundedSeries(t *testing.T) {
	t.Parallel()
	n := oneForEnvoy(t).Nodes[0]
	var rules []*policy.DescriptorRule
	var descriptors []policy.Descriptor
	for i := range 2100 {
		rules = append(rules, &policy.DescriptorRule{Key: fmt.Sprint(i), Limit: &policy.DescriptorLimit{Rule: policy.Day.Rule(1)}})
		descriptors = append(descriptors, policy.Descriptor{Entries: []policy.Entry{{Key: fmt.Sprint(i)}}, Hits: 1})
	}
	n.Limiter().SetPolicy(n.Limiter().Policy().WithDomains([]*policy.Domain{policy.NewDomain("d", rules)}, nil))
	count := func(text string) string {
		_, metrics := nodetest.Get(t, "http://"+n.Self().Admin+"/metrics")
		return fmt.Sprint(strings.Count(metrics, text))
	}
	same(t, "without traffic", count(`bucket="d `), "0")
	for i := range descriptors {
		n.Limiter().DecideDescriptors(t.Context(), "d", descriptors[i:i+1])
	}
	same(t, "with traffic", count(`bucket="d `), "4000")
	same(t, "the rest", count(`{bucket="(other)",outcome="allowed"} 100`+"\n"), "1")
}

func TestNodeShowsFixedWindowsInItsRules(t *testing.T) {
	t.Parallel()
	n := oneForEnvoy(t).Nodes[0]
	load := func(field string) (rules string) {
		domain := "domain: d\ndescriptors: [{key: k, rate_limit: {unit: day, requests_per_unit: 5}}]\n" + field
		p, _, err := file.ParseDomains(n.Limiter().Policy(), map[string][]byte{"d.yaml": []byte(domain)})
		same(t, "error", err, nil)
		n.Limiter().SetPolicy(p)
		_, rules = nodetest.Get(t, "http://"+n.Self().Admin+"/rlconfig")
		return rules
	}
	for field, shown := range map[string]string{"": "", "fixed_windows: true": "", "fixed_windows: false": ", fixed_windows: false"} {
		rules := load(field)
		same(t, field, rules, "d.k: unit=DAY requests_per_unit=5"+shown+", shadow_mode: false, quota_mode: false\n")
	}
}

func TestNodeListsItsRulesForEnvoy(t *testing.T) {
	t.Parallel()
	_, rules := nodetest.Get(t, "http://"+oneForEnvoy(t).Nodes[0].Self().Admin+"/rlconfig")
	same(t, "rules", rules, `shop.plan_free.user: unit=DAY requests_per_unit=1000, shadow_mode: false, quota_mode: false
shop.remote_address: unit=MINUTE requests_per_unit=60, shadow_mode: false, quota_mode: false
`)
}

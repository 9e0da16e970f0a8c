package envoyfront

import (
	"strings"
	"unicode"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"weir/internal/labels"
	"weir/leaky"
	"weir/limiter"
	"weir/policy"
)

// A rule can put the values of descriptors into its metrics' labels. Clients choose these values, so the labels need bounds.
// Beyond the bounds, hits count under the plain label of the rule.
const (
	maxDetailed = 10_000 // number of labels that contain values from clients
	maxLabel    = 256    // bytes of one label
)

// ownLimit is the label of descriptors that carry their own limit.
const ownLimit = "(override)"

// metrics counts calls and hits. It is a prometheus.Collector.
type metrics struct {
	limiter                      *limiter.Limiter
	calls, hits, near, unmatched *prometheus.CounterVec

	rules    labels.Set[series] // rules has the plain labels that get their own series, if the policy has too many rules.
	detailed labels.Set[series] // detailed has the labels that contain values from clients.
}

// series identifies a limit in metrics and in the log.
type series struct{ domain, descriptor string }

func newMetrics(l *limiter.Limiter) *metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	return &metrics{
		limiter: l,
		calls:   counter("weir_envoy_calls_total", "Calls of Envoy's rate limit protocol, by answer: OK, OVER_LIMIT or a gRPC error.", "code"),
		hits: counter("weir_envoy_hits_total", "Hits of descriptors, each by its own result: "+
			"within_limit, over_limit, shadow_mode or refunded.", "domain", "descriptor", "outcome"),
		near:      counter("weir_envoy_near_limit_hits_total", "Allowed hits in the last fifth of their limit.", "domain", "descriptor"),
		unmatched: counter("weir_envoy_unmatched_total", "Descriptors to which no rule applied. The domain is empty if it is unknown.", "domain"),
	}
}

// Describe implements prometheus.Collector. It sends nothing, which lets Collect send any metric.
func (*metrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. The series of each rule begin at 0, so that Prometheus
// notices their first increase, unless there are too many rules.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	m.calls.WithLabelValues(codeOf(true).String())
	m.calls.WithLabelValues(codeOf(false).String())
	for _, code := range []codes.Code{
		codes.Unauthenticated, codes.InvalidArgument, codes.Unavailable, codes.ResourceExhausted, codes.DeadlineExceeded, codes.Internal, codes.Unimplemented,
	} {
		m.calls.WithLabelValues(code.String())
	}
	m.unmatched.WithLabelValues("")
	if !m.hasManyRules() {
		for domain, rule := range m.limiter.Policy().DescriptorRules() {
			m.hits.WithLabelValues(domain.Name, rule.Label, outcomeOf(true, rule.Shadow))
			m.hits.WithLabelValues(domain.Name, rule.Label, outcomeOf(false, rule.Shadow))
			m.near.WithLabelValues(domain.Name, rule.Label)
			m.unmatched.WithLabelValues(domain.Name)
		}
	}
	for _, counter := range []*prometheus.CounterVec{m.calls, m.hits, m.near, m.unmatched} {
		counter.Collect(ch)
	}
}

// outcomeOf returns the label of a result, in the words of envoyproxy/ratelimit.
func outcomeOf(allowed, isShadow bool) string {
	switch {
	case allowed:
		return "within_limit"
	case isShadow:
		return "shadow_mode"
	}
	return "over_limit"
}

func (m *metrics) countCall(response *rls.RateLimitResponse, err error) {
	if err != nil {
		m.calls.WithLabelValues(status.Code(err).String()).Inc()
		return
	}
	m.calls.WithLabelValues(response.OverallCode.String()).Inc()
}

func (m *metrics) countHits(domain string, descriptors []policy.Descriptor, results []limiter.DescriptorResult) {
	if _, known := m.limiter.Policy().Domain(domain); !known {
		domain = ""
	}
	for i := range results {
		d, r := &descriptors[i], &results[i]
		if r.Rule == nil && !r.Counts() {
			m.unmatched.WithLabelValues(domain).Inc()
			continue
		}
		label := m.label(domain, r.Rule, d.Entries)
		if d.Action == leaky.Refund {
			m.hits.WithLabelValues(domain, label, "refunded").Add(float64(d.Hits))
			continue
		}
		m.hits.WithLabelValues(domain, label, outcomeOf(r.Allowed, r.IsShadow())).Add(float64(d.Hits))
		lastFifth := (r.Check.Rule.Limit() + 4) / 5
		if near := min(lastFifth-r.Remaining, d.Hits); r.Allowed && near > 0 {
			m.near.WithLabelValues(domain, label).Add(float64(near))
		}
	}
}

// label returns the label of a descriptor. The rule is nil if the descriptor has its own limit.
func (m *metrics) label(domain string, rule *policy.DescriptorRule, entries []policy.Entry) string {
	if rule == nil {
		return ownLimit
	}
	if label := rule.LabelOf(entries); label != rule.Label && len(label) <= maxLabel {
		if label = strings.Map(printable, label); m.detailed.Admit(series{domain, label}, maxDetailed) {
			return label
		}
	}
	if m.rules.Admit(series{domain, rule.Label}, labels.MaxRules) || !m.hasManyRules() {
		return rule.Label
	}
	return labels.Other
}

func (m *metrics) hasManyRules() bool {
	_, rules := m.limiter.Policy().CountDomains()
	return rules > labels.MaxRules
}

func printable(r rune) rune {
	if unicode.IsGraphic(r) {
		return r
	}
	return '?'
}

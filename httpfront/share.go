package httpfront

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/httpfront/server"
)

// Authorize returns an error unless the value of an Authorization header allows decisions.
func (f *Front) Authorize(authorization string) error {
	return f.server.CheckToken(authorization, server.RoleDecide)
}

// Record adds the duration of a call to the node's activity. The limiter has counted the decision.
func (f *Front) Record(allowed, degraded bool, took time.Duration) { f.recent.Calls.Add(took) }

// AddMetrics adds the metrics of another front to GET /metrics.
func (f *Front) AddMetrics(c prometheus.Collector) { f.admin.Metrics.MustRegister(c) }

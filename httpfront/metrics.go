package httpfront

import (
	"github.com/prometheus/client_golang/prometheus"
)

// AddMetrics adds the metrics of another front to GET /metrics.
func (f *Front) AddMetrics(c prometheus.Collector) { f.admin.Metrics.MustRegister(c) }

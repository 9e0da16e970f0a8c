package admin

import "github.com/prometheus/client_golang/prometheus"

// collectWaits sends the metrics of the buckets in which requests can wait for a slot.
func (c collector) collectWaits(m metrics) {
	begun := m.counter("weir_waits_total",
		"Requests that have begun to wait for a slot. A request counts in each of its buckets with hold and wait.", "bucket")
	durations := prometheus.NewDesc("weir_wait_duration_seconds",
		"Time for which requests have waited for a slot, by their final answer: allowed or refused.", []string{"bucket", "outcome"}, nil)
	inForce := c.Engine.InForce()
	for _, b := range inForce.Buckets {
		waits := inForce.WaitsIn(b)
		if waits == nil {
			continue
		}
		begun(float64(waits.Begun.Load()), b.Name)
		count, sum, upTo := waits.Allowed.Read()
		m <- prometheus.MustNewConstHistogram(durations, count, sum, upTo, b.Name, "allowed")
		count, sum, upTo = waits.Refused.Read()
		m <- prometheus.MustNewConstHistogram(durations, count, sum, upTo, b.Name, "refused")
	}
}

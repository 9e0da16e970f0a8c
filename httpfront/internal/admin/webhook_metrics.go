package admin

import "weir/internal/webhook"

func (c collector) collectWebhooks(m metrics) {
	var stats webhook.Stats
	if c.WebhookStats != nil {
		stats = c.WebhookStats()
	}
	events := m.counter("weir_webhooks_total", "Notices that the receiver has accepted (delivered), or that this node has given up (dropped).", "outcome")
	events(float64(stats.Delivered), "delivered")
	events(float64(stats.Dropped), "dropped")
	m.counter("weir_webhook_failures_total", "Attempts to deliver a notice that have failed.")(float64(stats.Failures))
	m.gauge("weir_webhooks_queued", "Notices that the receiver has not accepted yet.")(float64(stats.Queued))
}

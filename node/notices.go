package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"weir/internal/english"
	"weir/internal/faults"
	"weir/internal/webhook"
	"weir/limiter"
)

const (
	// lastDeliveries is the longest time for which a stopping node delivers the webhooks that no other node has adopted.
	lastDeliveries = 20 * time.Second
	dropsShownFor  = time.Hour
	lateDelivery   = time.Minute
)

// WebhookStats describes the deliveries to Config.Webhook.
func (n *Node) WebhookStats() webhook.Stats { return n.webhook.Stats() }

// openWebhook starts the sender if Config.Webhook is set. secretFile is the content of the webhook's secret file, or nil without
// one.
func (n *Node) openWebhook(secretFile []byte) error {
	if n.config.Webhook == "" {
		if secretFile != nil {
			return &ConfigError{"webhook", errors.New("required with a webhook secret")}
		}
		return nil
	}
	if err := webhook.ValidateURL(n.config.Webhook); err != nil {
		return &ConfigError{"webhook", err}
	}
	secrets, err := parseWebhookSecrets(secretFile)
	if err != nil {
		return err
	}
	if secrets == nil {
		n.log.Warn("webhooks are not signed, so the receiver cannot tell them from forged ones; set --webhook-secret-file")
	}
	n.webhook = webhook.New(webhook.Config{URL: n.config.Webhook, UserAgent: "weir", Log: n.log, FullLog: n.config.Log})
	n.webhook.SetSecrets(secrets)
	return nil
}

func parseWebhookSecrets(file []byte) (webhook.Secrets, error) {
	if file == nil {
		return nil, nil
	}
	secrets, err := webhook.ParseSecrets(file)
	if err != nil {
		return nil, &ConfigError{"webhook-secret", err}
	}
	return secrets, nil
}

// notify passes an event on to the webhook and to the embedding program. It runs on the path of a request.
func (n *Node) notify(e limiter.Event) {
	if n.webhook != nil {
		body, _ := json.Marshal(struct { // No field can fail to encode.
			Type      string    `json:"type"`
			Timestamp time.Time `json:"timestamp"`
			limiter.Event
			Text string `json:"text"`
		}{"usage.threshold_reached", e.At.UTC().Truncate(time.Millisecond), e, describeEvent(e)})
		n.webhook.Send(e.ID, body)
	}
	if n.config.Notify != nil {
		n.config.Notify(e)
	}
}

// describeEvent returns a notice as a sentence for a chat message.
func describeEvent(e limiter.Event) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(e.Key)) {
		parts = append(parts, name+"="+e.Key[name])
	}
	bucket := chatCode(e.Bucket)
	if len(parts) > 0 {
		bucket += " of " + chatCode(strings.Join(parts, " "))
	}
	news := fmt.Sprintf("has reached %d%%", e.Threshold)
	if e.Threshold == 100 && e.Used < e.Limit {
		news = "has refused a request that did not fit"
	}
	return fmt.Sprintf("The quota %s %s: %s of %s are used, until %s.",
		bucket, news, english.Number(e.Used), english.Number(e.Limit), e.Ends.Format("2006-01-02 15:04 MST"))
}

var chatEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "`", "'")

// chatCode returns a caller's text as a code span in Slack's markup, so that it can neither mention nor link anything.
func chatCode(text string) string {
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
	return "`" + chatEscapes.Replace(text) + "`"
}

// checkWebhook reports a fault while deliveries fail or are late, and for some time after an event was dropped.
func (n *Node) checkWebhook() {
	n.setVaryingFault(faults.Webhook, describeWebhook(n.webhook.Stats(), n.webhook.LongestWait(), time.Now()))
}

// describeWebhook returns the text of the fault, or "".
func describeWebhook(s webhook.Stats, waited time.Duration, now time.Time) string {
	var problems []string
	cause := s.LastFailure
	if s.Failing == 0 {
		cause = "one has waited " + waited.Round(time.Second).String()
	}
	if s.Failing > 0 || waited >= lateDelivery {
		problems = append(problems, fmt.Sprintf("cannot deliver webhooks (%s), and keeps trying; %d queued. Check the receiver of --webhook", cause, s.Queued))
	}
	if now.Sub(s.DroppedAt) < dropsShownFor {
		problems = append(problems, fmt.Sprintf("has dropped webhooks (%s); %d since it started. weir usage lists the customers above a threshold", s.LastDrop, s.Dropped))
	}
	return strings.Join(problems, ". It ")
}

// closeWebhook tries to deliver the queued notices in the time that is left, and saves the others if the node has files.
func (n *Node) closeWebhook(ctx context.Context) error {
	if n.webhook == nil {
		return nil
	}
	delivering, cancel := context.WithTimeout(ctx, min(lastDeliveries, timeLeft(ctx)/4*3))
	defer cancel()
	undelivered := n.webhook.Close(delivering)
	if n.storage == nil || !n.storage.hasFiles() {
		n.webhook.DropAtStop(undelivered)
		return nil
	}
	if err := n.storage.saveNotices(undelivered, timeForAFile(ctx)); err != nil {
		n.webhook.DropAtStop(undelivered)
		return fmt.Errorf("the undelivered notices were not written: %w", err)
	}
	if len(undelivered) > 0 {
		n.log.Info("this node will send the undelivered notices after its next start", "file", n.storage.paths.Notices, "notices", len(undelivered))
	}
	return nil
}

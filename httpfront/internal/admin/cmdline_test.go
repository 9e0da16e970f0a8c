package admin

import (
	"strings"
	"testing"
)

func TestCmdlineHidesTheWebhook(t *testing.T) {
	got := strings.Join(hideWebhook(strings.Fields("weir --webhook https://a/s --webhook=https://b/s --webhook-secret-file f")), " ")
	if want := "weir --webhook hidden --webhook=hidden --webhook-secret-file f"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

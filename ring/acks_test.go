package ring

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestMissedProbeBlamesThePortOnlyWithoutRecentAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		acks := new(udpAcks)
		expect := func(name, want string) {
			t.Helper()
			var log logged
			fmt.Fprintf(libraryLog{log.logger(), acks}, "[WARN] memberlist: Was able to connect to %s over TCP but UDP probes failed\n", name)
			if !strings.Contains(log.String(), want) {
				t.Errorf("for %s the log says %q, want %q", name, log.String(), want)
			}
		}
		acks.NotifyPingComplete(&memberlist.Node{Name: "n2"}, time.Millisecond, nil)
		expect("n2", "answers gossip late")
		expect("n3", "open its --gossip port for UDP")
		time.Sleep(ackMemory)
		expect("n2", "open its --gossip port for UDP")
	})
}

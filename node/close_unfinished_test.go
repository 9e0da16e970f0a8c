package node

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/ring"
	"weir/tests/kit/effort"
)

// Gossip reaches the other node, but no counts do, as on a link that drops large packets.
func TestNodeThatCannotHandOverFails(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	leaver, err := Open(t.Context(), Config{FailAfter: time.Minute, ForwardTimeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer leaver.Kill()
	other, err := openAlone(t, Config{Join: []string{leaver.Self().Gossip}, JoinTimeout: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Kill()
	same(t, "waiting", fmt.Sprint(leaver.cluster.Await(t.Context(), func(*ring.View) bool { return leaver.othersStay() })), "<nil>")
	same(t, "closing", fmt.Sprint(other.cluster.Close()), "<nil>")
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := leaver.Close(ctx); !strings.Contains(fmt.Sprint(err), "the other nodes may lack counts of this one") {
		t.Errorf("got %v", err)
	}
}

package txn

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestUndoOutlivesItsCallerButKeepsTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for left, want := range map[time.Duration]time.Duration{time.Second: time.Second, -time.Second: 2 * time.Millisecond} {
			caller, leave := context.WithTimeout(t.Context(), left)
			leave()
			began := time.Now()
			undo, cancel := undoContext(caller)
			<-undo.Done()
			cancel()
			if got := time.Since(began); got != want {
				t.Errorf("with %s left, refunds get %s, want %s", left, got, want)
			}
		}
	})
}

package node

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestHangingCallCostsOneGoroutineAndOneWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b background[int64]
		var calls atomic.Int64
		call := func() int64 {
			number := calls.Add(1)
			if number <= 2 {
				time.Sleep(time.Hour)
			}
			return number
		}
		get := func() string {
			began := time.Now()
			result := b.get(t.Context(), call)
			return fmt.Sprintf("%d of %d after %s, late %t", result, calls.Load(), time.Since(began), b.late)
		}
		same(t, "first", get(), "0 of 1 after 4s, late true")
		same(t, "meanwhile", get(), "0 of 1 after 0s, late true")
		time.Sleep(time.Hour)
		same(t, "a late result is used", get(), "1 of 2 after 4s, late true")
		time.Sleep(time.Hour)
		same(t, "mended", get(), "3 of 3 after 0s, late false")
	})
}

package ring

import (
	"testing"
	"time"
)

func TestNodesInStepStartAtAMultipleOf50Milliseconds(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		for i, tt := range []struct {
			inStep bool
			want   time.Duration
		}{{false, 0}, {true, 37 * time.Millisecond}} {
			time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1013 * time.Millisecond)))
			config := w.config(i + 1)
			config.InStep = tt.inStep
			began := time.Now()
			r, err := New(config)
			if err != nil {
				t.Fatal(err)
			}
			w.rings[r.Self().Name] = r
			if got := time.Since(began); got != tt.want {
				t.Errorf("InStep %t: New took %v, want %v", tt.inStep, got, tt.want)
			}
		}
	})
}

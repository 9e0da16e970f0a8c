package activity

import (
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkRecord records on all cores at once: allowed decisions, refusals of one caller,
// and refusals of ever new callers.
func BenchmarkRecord(b *testing.B) {
	for _, tt := range []struct {
		name    string
		allowed bool
		caller  func(uint64) uint64
	}{
		{"allowed", true, func(uint64) uint64 { return 7 }},
		{"refused", false, func(uint64) uint64 { return 7 }},
		{"refused=anew", false, func(i uint64) uint64 { return i * 0x9e3779b97f4a7c15 }},
	} {
		b.Run(tt.name, func(b *testing.B) {
			r := New(Config{Now: time.Now})
			var cores atomic.Uint64
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				for i := cores.Add(1) << 32; pb.Next(); i++ {
					r.ObserveTake(tt.caller(i), tt.allowed, false)
				}
			})
		})
	}
}

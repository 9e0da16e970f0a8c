package load

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Result is the result of a run.
type Result struct {
	Connections int     `json:"connections"`
	Rate        float64 `json:"rate,omitempty"` // scheduled calls a second; 0: closed loop
	Batch       int     `json:"batch"`
	Spread      Spread  `json:"spread"`
	Keys        uint64  `json:"keys,omitempty"`
	Seconds     float64 `json:"seconds"` // measured, after the warm-up

	Calls              int64       `json:"calls"`
	CallsPerSecond     float64     `json:"calls_per_second"`
	DecisionsPerSecond float64     `json:"decisions_per_second"`
	Latency            Percentiles `json:"latency_us"`
	ServerCPU          float64     `json:"server_cpu_us_per_call,omitempty"`
	ClientCPU          float64     `json:"client_cpu_us_per_call"` // of the process that sends the calls

	Latencies []float64 `json:"latencies_us,omitempty"` // of each call, with KeepLatencies

	// Of an open loop, to tell whether the generator was the bottleneck.
	Oversleep float64 `json:"-"` // p99 of the microseconds by which idle workers started late
	Busy      float64 `json:"-"` // share of the time that workers spent in calls

	// Of the whole run, including the warm-up.
	Admitted int64            `json:"admitted"`
	Refused  int64            `json:"refused"`
	Degraded int64            `json:"degraded"`
	Sampled  int64            `json:"answers_read_whole"`
	Unsent   int64            `json:"unsent,omitempty"` // scheduled calls that were never sent
	Errors   map[string]int64 `json:"errors,omitempty"` // by text
	Faults   []string         `json:"faults,omitempty"` // from the verification
	Verified bool             `json:"verified"`         // every call got a correct answer
}

// Percentiles are latencies in microseconds. In an open loop they count from the scheduled start.
type Percentiles struct {
	P50   float64 `json:"p50"`
	P90   float64 `json:"p90"`
	P99   float64 `json:"p99"`
	P999  float64 `json:"p99.9"`
	P9999 float64 `json:"p99.99"`
	Max   float64 `json:"max"`
}

// newHistogram returns a histogram from a microsecond to two minutes, with three digits.
func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(int64(time.Microsecond), int64(2*time.Minute), 3)
}

func percentiles(h *hdrhistogram.Histogram) Percentiles {
	at := func(q float64) float64 { return float64(h.ValueAtQuantile(q)) / 1000 }
	return Percentiles{at(50), at(90), at(99), at(99.9), at(99.99), float64(h.Max()) / 1000}
}

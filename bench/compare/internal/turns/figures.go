package turns

import (
	"weir/bench/internal/load"
	"weir/bench/internal/report"
)

// Results holds the results of turns by side and round.
type Results [][]*load.Result

// Figure combines all turns of a side.
type Figure func([]*load.Result) report.Sample

// Ratio returns a row for the figure of side a ÷ that of side b.
func (r Results) Ratio(what string, figure Figure, a, b int) report.Row {
	return report.Ratio(what, figure(r[a]), figure(r[b]))
}

// Decisions is the number of decisions a second.
func Decisions(side []*load.Result) report.Sample {
	return meanOf(side, func(r *load.Result) (float64, float64) { return r.DecisionsPerSecond, r.Seconds })
}

// ServerCPU is the servers' CPU time for a call, in microseconds.
func ServerCPU(side []*load.Result) report.Sample {
	return meanOf(side, func(r *load.Result) (float64, float64) { return r.ServerCPU, float64(r.Calls) })
}

// ClientCPU is the generator's CPU time for a call, in microseconds.
func ClientCPU(side []*load.Result) report.Sample {
	return meanOf(side, func(r *load.Result) (float64, float64) { return r.ClientCPU, float64(r.Calls) })
}

// P50 is the median latency in microseconds. The turns must have kept their latencies.
func P50(side []*load.Result) report.Sample { return percentileOf(side, 50) }

// P99 is the 99th percentile of the same latencies.
func P99(side []*load.Result) report.Sample { return percentileOf(side, 99) }

func meanOf(side []*load.Result, read func(*load.Result) (value, weight float64)) report.Sample {
	values := make([]float64, len(side))
	weights := make([]float64, len(side))
	for i, r := range side {
		values[i], weights[i] = read(r)
	}
	return report.WeightedMean(values, weights)
}

func percentileOf(side []*load.Result, percent int) report.Sample {
	var rounds [][]float64
	for _, r := range side {
		rounds = append(rounds, r.Latencies)
	}
	return report.Percentile(rounds, percent)
}

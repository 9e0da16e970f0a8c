package main

import (
	"runtime"
	"slices"
	"testing"
)

// These measurements open a node inside the process, so the dry run of the comparison leaves them out.
func TestMeasurementsOfMemoryFillANode(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	small := size{keys: 2000}
	var got []string
	for _, row := range slices.Concat(memory(small), periods(small), spans(small)) {
		got = append(got, row.What)
	}
	want := []string{
		"2,000 leaky buckets: resident bytes each",
		"2,000 leaky buckets: peak bytes each while the tables grow",
		"2,000 counters of a `period`: resident bytes each",
		"1,000 `fixed` spans: resident bytes each",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

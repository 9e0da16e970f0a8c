package faults_test

import (
	"reflect"
	"testing"
	"time"

	"weir/internal/faults"
)

func TestBoardKeepsWhenAFaultBegan(t *testing.T) {
	var b faults.Board
	began := time.Unix(1000, 0).UTC()
	b.Report(faults.Snapshot, "the disk is full", began)
	b.Report(faults.Alone, "no seed answers", began.Add(time.Minute))
	b.Report(faults.Snapshot, "the disk is read-only", began.Add(time.Hour))
	want := []faults.Fault{
		{Kind: faults.Alone, Text: "no seed answers", Since: began.Add(time.Minute)},
		{Kind: faults.Snapshot, Text: "the disk is read-only", Since: began},
	}
	if got := b.List(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	b.Clear(faults.Snapshot)
	if b.Has(faults.Snapshot) || !b.Has(faults.Alone) {
		t.Errorf("after the snapshot was mended: %v", b.List())
	}
}

package main

import (
	"testing"

	"weir/bench/internal/load"
	"weir/policy/file"
)

func TestFolderHasTheFilesThatTheMethodDescribes(t *testing.T) {
	folder, err := (&comparison{directory: t.TempDir()}).writeFolder()
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := file.LoadPath(folder, nil)
	if err != nil || loaded.Refused != nil || loaded.Warnings != nil {
		t.Fatal(err, loaded.Refused, loaded.Warnings)
	}
	if got := len(loaded.Policy.Buckets); got != 200*10 {
		t.Errorf("the folder has %d buckets", got)
	}
	for _, name := range []string{askedNamespace, editedNamespace} {
		ns, err := loaded.Policy.In(name)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(ns.AllRoutes()); got != 20 {
			t.Errorf("%s has %d routes", name, got)
		}
	}
}

func TestCPUPerDecisionDividesACallAmongItsBatch(t *testing.T) {
	side := []*load.Result{{Batch: 100, Calls: 3, ServerCPU: 200}, {Batch: 100, Calls: 1, ServerCPU: 600}}
	if got := cpuPerDecision(side).Value(); got != 3 {
		t.Errorf("got %v µs, want 3", got)
	}
}

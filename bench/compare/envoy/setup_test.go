package main

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/tests/kit/effort"
	"weir/tests/kit/nodetest"
)

func TestMain(m *testing.M) { nodetest.Main(m) }

func TestNodesStartAndListenForEnvoy(t *testing.T) {
	effort.Long(t)
	s := &setup{network: strings.TrimSuffix(nodetest.NewLoopback(t).Host(1), "1")}
	weir := nodetest.Program(t)
	bench, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir()) // it stands for the checkout after bench/envoy/run has built weir
	if err := errors.Join(os.Mkdir("bin", 0o700), os.Symlink(weir, "bin/weir"), os.Symlink(bench, "bench")); err != nil {
		t.Fatal(err)
	}
	startTimeout = effort.Patience()
	defer s.stop()
	const nodes = 3
	if err := s.startWeir(nodes); err != nil {
		t.Fatal(err)
	}
	for node := 1; node <= nodes; node++ {
		connection, err := net.Dial("tcp", s.address(node, 8082))
		if err != nil {
			t.Fatal(err)
		}
		connection.Close()
	}
}

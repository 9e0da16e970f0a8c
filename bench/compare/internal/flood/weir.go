package flood

import (
	"context"
	_ "embed"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"

	"weir/bench/compare/client"
	weir "weir/clients/go"
)

//go:embed wrk.lua
var wrkScript []byte

type weirServer struct {
	bystander *weir.Client
	reader    *weir.Client // of the first node, which no row ends
	script    string
}

// Weir returns the server for a cluster. Its nodes must listen on all addresses. It writes wrk's script to the directory.
func Weir(hosts []string, directory string, log *slog.Logger) (Server, error) {
	var nodes []string
	for _, host := range hosts {
		nodes = append(nodes, "http://"+host)
	}
	bystander, err := weir.New(weir.Config{Nodes: nodes, WhenAway: weir.Failing, Log: log})
	if err != nil {
		return nil, err
	}
	reader, err := weir.New(weir.Config{Nodes: nodes[:1], WhenAway: weir.Failing, Log: log, Timeout: patience})
	if err != nil {
		return nil, err
	}
	script := filepath.Join(directory, "wrk.lua")
	return &weirServer{bystander, reader, script}, os.WriteFile(script, wrkScript, 0o600)
}

func (r request) forWeir() weir.Request {
	caller := weir.Caller{Account: client.NameOf(r.account), IP: "203.0.113.7"}
	if r.key.scarce {
		return weir.Request{Route: scarceRoute, Caller: caller, CanWait: true}
	}
	params := map[string]string{"org": client.NameOf(r.key.number)}
	return weir.Request{Route: client.Search, Params: params, Caller: caller, CanWait: true}
}

func (s *weirServer) ask(ctx context.Context, r request) answer {
	d, err := s.bystander.Decide(ctx, r.forWeir())
	return answer{d.Allowed, d.Degraded, err}
}

func (s *weirServer) counts(ctx context.Context, keys []key) (map[key]int, error) {
	counts := map[key]int{}
	for some := range slices.Chunk(keys, 100) {
		var peeks []weir.Request
		for _, k := range some {
			peek := request{k, k.number}.forWeir()
			peek.Action = weir.Peek
			peeks = append(peeks, peek)
		}
		decisions, err := s.reader.DecideAll(ctx, peeks)
		if err != nil {
			return nil, err
		}
		for i, d := range decisions {
			if counts[some[i]], err = countIn(d); err != nil {
				return nil, err
			}
		}
	}
	return counts, nil
}

// countIn returns the monthly or scarce count that a peek shows.
func countIn(d weir.Decision) (int, error) {
	if d.Degraded {
		return 0, fmt.Errorf("a peek is degraded: %+v", d.Buckets)
	}
	for _, b := range d.Buckets {
		if b.Bucket != "user" {
			return b.Limit - b.Remaining + b.Debt, nil
		}
	}
	return 0, fmt.Errorf("a peek shows no count: %+v", d)
}

func (s *weirServer) command(sender Sender) []string {
	_, port, _ := net.SplitHostPort(sender.Host)
	args := []string{
		"wrk", "--threads", "1", "--connections", fmt.Sprint(sender.Connections), "--duration", fmt.Sprint(sender.Seconds),
		"--script", s.script, "http://" + net.JoinHostPort(floodHost, port) + "/v1/decide",
	}
	for _, n := range []uint64{sender.List, sender.FirstAccount, sender.Accounts, sender.FirstOrg, sender.Orgs} {
		args = append(args, fmt.Sprint(n))
	}
	return args
}

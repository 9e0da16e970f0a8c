package admin

import (
	"fmt"

	"github.com/go-json-experiment/json/jsontext"

	"weir/cluster/faults"
	"weir/httpfront/server"
)

// clusterInfo is the answer of GET /v1/cluster.
type clusterInfo struct {
	Name      string        `json:"name"`            // of this node
	Label     string        `json:"label"`           // of the cluster
	Epoch     string        `json:"epoch"`           // digest of the view, in hex; equal on nodes that agree
	Lag       float64       `json:"replication_lag"` // seconds: age of the oldest change that a backup does not have
	Transfers transferInfo  `json:"transfers"`
	Faults    []memberFault `json:"faults"` // what an operator should mend
	Members   []memberInfo  `json:"members"`

	PolicyError string `json:"policy_error,omitempty"` // for programs that are older than Faults
}

// transferInfo counts the partitions that this node has moved since it started.
type transferInfo struct {
	Moving int   `json:"moving"` // being copied or handed over now
	Given  int64 `json:"given"`  // handed over
	Taken  int64 `json:"taken"`  // taken over from a failed node
	Keys   int64 `json:"keys"`   // buckets sent for that
}

type memberInfo struct {
	Name        string `json:"name"`
	State       string `json:"state"`
	HTTP        string `json:"http"`
	Admin       string `json:"admin"`
	RPC         string `json:"rpc"`
	Version     string `json:"version"`
	Owned       int    `json:"owned"`
	Backed      int    `json:"backed"`
	Circuit     string `json:"circuit"`      // "open" while calls go to the backups, because the member is silent or slow
	LiveBuckets *int64 `json:"live_buckets"` // null if the member did not answer
	Policy      string `json:"policy"`
}

// describeCluster serves GET /v1/cluster: the cluster as this node sees it.
func (a *Admin) describeCluster(r *server.Request) server.Answer {
	view := a.Cluster.View()
	status := a.Cluster.StatusOfAll(r.Context)
	now, stats := a.Cluster.Replication(), a.Cluster.Stats()
	info := clusterInfo{
		Name: a.Self().Name, Label: a.Label, Epoch: fmt.Sprintf("%016x", view.Digest()), Lag: now.Lag.Seconds(),
		Transfers: transferInfo{
			Moving: now.Moving, Given: stats.HandedOver.Load(),
			Taken: stats.TakenOver.Load(), Keys: stats.BucketsCopied.Load(),
		},
		Faults:      a.faults(status),
		Members:     []memberInfo{},
		PolicyError: a.Cluster.Faults().Text(faults.Policy),
	}
	for _, m := range view.Members() {
		member := memberInfo{
			Name: m.Name, State: m.State.String(),
			HTTP: m.HTTP, Admin: m.Admin, RPC: m.RPC,
			Version: m.Version, Policy: m.Policy,
			Owned: view.Owned(m.Name), Backed: a.backed(m.Name),
			Circuit: "closed",
		}
		if a.Cluster.Circuit(m.Name) {
			member.Circuit = "open"
		}
		if s, ok := status[m.Name]; ok {
			member.LiveBuckets = &s.LiveBuckets
		}
		info.Members = append(info.Members, member)
	}
	return answer(info, jsontext.WithIndent("  "))
}

// backed returns the number of partitions that the member should have copies of.
func (a *Admin) backed(name string) int {
	return a.Cluster.View().Backed(name) * a.Cluster.Replicas()
}

// Package overview describes a cluster, as the admin port writes it and weir status reads it.
package overview

import "weir/internal/faults"

// ProxyLabel is the label of the lone node that weir proxy runs with --policy.
const ProxyLabel = "inside weir proxy"

// Cluster is the answer of GET /v1/cluster.
type Cluster struct {
	Name      string    `json:"name"`            // of this node
	Label     string    `json:"label"`           // of the cluster
	Epoch     string    `json:"epoch"`           // digest of the view, in hex; equal on nodes that agree
	Lag       float64   `json:"replication_lag"` // seconds: age of the oldest change that a replica does not have
	Transfers Transfers `json:"transfers"`
	Faults    []Fault   `json:"faults"`          // what an operator should mend
	Notes     []Note    `json:"notes,omitempty"` // what an operator should know
	Members   []Member  `json:"members"`
	Rollback  *Rollback `json:"rollback,omitempty"`
	Refusals  *Refusals `json:"refusals,omitempty"` // nil unless the request asks for them

	Primary string `json:"primary,omitempty"` // the member that owns every partition, if one applies
}

// Transfers counts the partitions that this node has moved since it started.
type Transfers struct {
	Moving int   `json:"moving"` // being copied or handed over now
	Given  int64 `json:"given"`  // handed over
	Taken  int64 `json:"taken"`  // taken over from a failed node
	Keys   int64 `json:"keys"`   // buckets sent for that
}

// Member describes one member.
type Member struct {
	Name        string `json:"name"`
	State       string `json:"state"`
	Zone        string `json:"availability_zone,omitempty"`
	HTTP        string `json:"http"`
	Admin       string `json:"admin"`
	RPC         string `json:"rpc"`
	Version     string `json:"version"`
	Owned       int    `json:"owned"`
	Backed      int    `json:"backed"`
	Circuit     string `json:"circuit"`      // "open" while calls go to the replicas, because the member is silent or slow
	LiveBuckets *int64 `json:"live_buckets"` // null if the member did not answer
	Policy      string `json:"policy"`
}

// Rollback says how far back the cluster can go, node by node, without losing counts.
type Rollback struct {
	Release string `json:"release"` // the oldest; empty if there is none
	Text    string `json:"text"`    // the same for people, with the reason
}

// Note describes a risk that an operator may have chosen. Unlike a fault, it does not make weir status fail.
type Note struct {
	Kind string `json:"kind"`
	Text string `json:"text"` // the risk, its cause, and what to do
}

// Fault is a fault with the name of the member that has it. The text continues the name.
type Fault struct {
	Member string `json:"member"`
	faults.Fault
}

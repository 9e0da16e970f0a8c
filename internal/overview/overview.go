// Package overview describes a cluster, as the admin port writes it and weir status reads it.
package overview

import "weir/internal/faults"

// ProxyLabel is the label of the lone node that weir proxy runs with --policy.
const ProxyLabel = "inside weir proxy"

// Cluster is the answer of GET /v1/cluster.
type Cluster struct {
	Name      string    `json:"name"`            // Name is the name of the answering node.
	Label     string    `json:"label"`           // Label is the name of the cluster.
	Epoch     string    `json:"epoch"`           // Epoch is the digest of the view, in hex. It is equal on nodes that agree.
	Lag       float64   `json:"replication_lag"` // Lag is the age in seconds of this node's oldest change that a replica lacks.
	Transfers Transfers `json:"transfers"`
	Faults    []Fault   `json:"faults"`          // Faults has what an operator should fix.
	Notes     []Note    `json:"notes,omitempty"` // Notes has what an operator should know.
	Members   []Member  `json:"members"`
	Rollback  *Rollback `json:"rollback,omitempty"`
	Refusals  *Refusals `json:"refusals,omitempty"` // Refusals is nil unless the request asks for them.

	Primary string `json:"primary,omitempty"` // Primary is the member that owns every partition, if there is one.
}

// Transfers counts the partitions that this node has moved since it started.
type Transfers struct {
	Moving int   `json:"moving"` // Moving counts the partitions that are being copied or handed over now.
	Given  int64 `json:"given"`  // Given counts those that the node has handed over.
	Taken  int64 `json:"taken"`  // Taken counts those that it has taken over from a failed node.
	Keys   int64 `json:"keys"`   // Keys is the number of counts that it has sent to build copies, for handovers and for replicas.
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
	Owned       int    `json:"owned"`        // Owned counts the partitions that the member owns.
	Backed      int    `json:"backed"`       // Backed counts the partitions of which it should hold the replica.
	Circuit     string `json:"circuit"`      // Circuit is "open" while this node calls the replicas of the silent or slow member.
	LiveBuckets *int64 `json:"live_buckets"` // LiveBuckets is nil if the member did not answer.
	Policy      string `json:"policy"`       // Policy is the hash of the member's policy.
}

// Rollback says how far back the cluster can go, node by node, without losing counts.
type Rollback struct {
	Release string `json:"release"` // Release is the commit of the oldest release to which it can go back, or empty if there is none.
	Text    string `json:"text"`    // Text names that release by its number for people, with the conditions.
}

// Note describes a risk that an operator may have chosen. Unlike a fault, it does not make weir status fail.
type Note struct {
	Kind string `json:"kind"`
	Text string `json:"text"` // Text has the risk, its cause, and what to do.
}

// Fault is a fault with the name of the member that has it. The name and the text together form a sentence.
type Fault struct {
	Member string `json:"member"`
	faults.Fault
}

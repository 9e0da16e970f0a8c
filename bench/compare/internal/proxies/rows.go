// Package proxies runs weir proxy and the files of docs/proxies under floods and failures of nodes, and compares their [Costs].
//
// A [Trial] uses the fixed addresses and ports of these files, so it needs a network namespace of its own.
package proxies

import "slices"

// limit is what the abuser's address and its API key may each send in a trial.
const limit = 100

// Load describes clients that each send the next request when they have an answer.
type Load struct {
	Clients   int
	Addresses int
	HTTP2     bool
	Caller    caller
}

// caller is the path and the API key of a request. It selects the limit.
type caller string

const (
	byAddress caller = "address"
	byKey     caller = "key"
	honest    caller = "honest" // sends one request for each client
	bystander caller = "bystander"
)

// event is what happens to the nodes.
type event string

const (
	restart event = "restart" // of all nodes in turn
	kill    event = "kill"
	hang    event = "hang"
)

// Row is a situation for one proxy.
type Row struct {
	Name    string
	Proxy   string
	Nodes   int
	Seconds int
	Load    Load
	Event   event
}

// Title returns the name by which users select the row.
func (r Row) Title() string { return r.Proxy + "/" + r.Name }

// floods reports whether the row has an abuser. The proxy then fails open, which is the abuser's best case.
// In other rows it fails closed, so that the table shows each request without a decision.
func (r Row) floods() bool { return r.Load.Caller == byAddress || r.Load.Caller == byKey }

// allowed returns how many requests of the load should reach the API.
func (r Row) allowed() int {
	if r.floods() {
		return limit
	}
	return r.Load.Clients
}

// Rows returns all rows.
func Rows() (rows []Row) {
	key := Row{Name: "key", Nodes: 3, Seconds: 6, Load: Load{Clients: 6000, Addresses: 200, Caller: byKey}}
	hung := Row{Name: "hang", Nodes: 3, Seconds: 3, Event: hang}
	all := []Row{
		{Name: "address", Nodes: 3, Seconds: 6, Load: Load{Clients: 6000, Addresses: 1, Caller: byAddress}},
		{Name: "streams", Nodes: 3, Seconds: 6, Load: Load{Clients: 6000, Addresses: 1, Caller: byAddress, HTTP2: true}},
		key,
		{Name: "honest", Nodes: 3, Seconds: 1, Load: Load{Clients: 200, Addresses: 1, Caller: honest}},
		{Name: "restart", Nodes: 3, Seconds: 1, Event: restart},
		{Name: "kill", Nodes: 3, Seconds: 2, Event: kill},
		hung,
		{Name: "kill-last", Nodes: 1, Seconds: 1, Event: kill},
		{Name: "hang-last", Nodes: 1, Seconds: 7, Event: hang},
	}
	add := func(proxy string, some ...Row) {
		for _, row := range some {
			row.Proxy = proxy
			rows = append(rows, row)
		}
	}
	for _, row := range all {
		if !row.Load.HTTP2 { // it speaks HTTP/2 only before an API that does
			add(weirProxy, row)
		}
	}
	for _, proxy := range []string{"nginx", "caddy", "traefik", "envoy-authz", "envoy"} {
		add(proxy, all...)
	}
	add(hastyEnvoy, key, hung)
	return rows
}

// DryRunRows returns one row of weir proxy for each size of a cluster and each failure policy. The nodes of all other rows have
// the same flags as those of one of these.
func DryRunRows() (rows []Row) {
	for _, row := range Rows() {
		isAlike := func(other Row) bool { return other.Nodes == row.Nodes && other.floods() == row.floods() }
		if row.Proxy == weirProxy && !slices.ContainsFunc(rows, isAlike) {
			rows = append(rows, row)
		}
	}
	return rows
}

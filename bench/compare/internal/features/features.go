// Package features has the cases of the part kinds: what each one sends to weir, and which answers it must get.
//
// A feature is a script of one or more decisions, such as a take and its release. Every answer is checked, so a case
// fails instead of timing something else.
package features

import (
	"embed"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
)

//go:embed policies
var files embed.FS

// Policies returns the files and folders that [Feature.Policy] and [EnvoyConfig] name.
func Policies() fs.FS {
	policies, _ := fs.Sub(files, "policies") // the name is valid
	return policies
}

// EnvoyConfig is the folder for --envoy-config.
const EnvoyConfig = "envoy"

// TeamPolicy is the name under which bench/compare/team.yaml must lie beside the [Policies].
const TeamPolicy = "team.yaml"

const (
	usualPolicy       = "usual.yaml"
	gatewayPolicy     = "gateways.yaml"
	gatewaySlotPolicy = "gateway-slots.yaml"
	waitingPolicy     = "waiting.yaml"
	namespacePolicy   = "namespaces"
)

// Interface is a way to ask weir.
type Interface string

// All interfaces.
const (
	Single      Interface = "single calls"
	Batches     Interface = "batches"
	ForwardAuth Interface = "forward auth"
	Envoy       Interface = "Envoy's port"
	Proxy       Interface = "`weir proxy`"
)

// Keys is the number of keys that the callers of a case share out among themselves.
const Keys = 5000

// Connections returns the number of concurrent callers.
func (i Interface) Connections() int {
	if i == Batches {
		return 5
	}
	return 50
}

// Batch returns the number of decisions in one call.
func (i Interface) Batch() int {
	if i == Batches {
		return 100
	}
	return 1
}

// Feature is one thing that weir does.
type Feature struct {
	Name   string
	Policy string // Policy is a name in [Policies].
	// Decisions is how many decisions the script needs for each key. A release, a refund and a succeed each count as one.
	Decisions int
	// IsRecent says that another build may refuse the Policy, because it lacks the feature.
	IsRecent bool
	// Lapses says that the servers forget the keys between two turns, so each turn must first visit them all.
	Lapses bool

	// visits is how often a caller uses a key before it takes a new one. With 0, it goes through its keys again and again.
	visits uint64
	// headers has further header lines for the calls of the API, each with CR LF.
	headers string
	// prepare creates the state that all callers need. It may be nil.
	prepare func(*caller) error
	// play runs the script for the caller's current keys.
	play func(*caller) error
}

// Group is the features that take turns through one interface. The first is the plain leaky bucket.
type Group struct {
	Interface Interface
	Nodes     int
	Features  []Feature
}

// String returns the interface and the size of the cluster.
func (g Group) String() string {
	if g.Nodes == 1 {
		return fmt.Sprintf("%s, one node", g.Interface)
	}
	return fmt.Sprintf("%s, %d nodes", g.Interface, g.Nodes)
}

// Matching returns the cases whose group and name match, as in "batches, one node: an odd path". Their groups keep the plain bucket.
func Matching(pattern *regexp.Regexp) []Group {
	var groups []Group
	for _, g := range Groups() {
		isLeftOut := func(f Feature) bool { return !pattern.MatchString(g.String() + ": " + f.Name) }
		others := slices.DeleteFunc(slices.Clone(g.Features[1:]), isLeftOut)
		if len(others) > 0 || !isLeftOut(g.Features[0]) {
			g.Features = slices.Concat(g.Features[:1], others)
			groups = append(groups, g)
		}
	}
	return groups
}

// Groups returns all cases. Batches on one node show a feature's own work best, so they have every feature of the API.
// Single calls on three nodes show its messages best, so they have those that change what nodes send.
func Groups() []Group {
	return []Group{
		{Batches, 1, []Feature{
			plain, smallWindow, period, smallPeriod, fixed, smallFixed, rolling, smallRolling, slot, lease, crowdedSlot, penalty, reported,
			userTeam, teamUser, modeAll, modeAllRefused, fourLimits, refund, login, burstCheck, refused, ordinaryPath, oddPath,
			namespace, waitForSlot, manyWaiters,
		}},
		{Batches, 3, []Feature{plain, rolling, slot, lease, teamUser, modeAll, refund, login}},
		{Single, 1, []Feature{plain, reported, refused, burstCheck, namespace}},
		{Single, 3, []Feature{
			plain, period, fixed, rolling, slot, lease, reported, userTeam, teamUser, modeAll, fourLimits, refund, login, waitForSlot,
		}},
		{ForwardAuth, 1, []Feature{gatewayPlain, gatewayRefused, gatewayOddPath}},
		{ForwardAuth, 3, []Feature{gatewayPlain, gatewayRefused}},
		{Envoy, 1, []Feature{envoyDraining, envoyFixed}},
		{Envoy, 3, []Feature{envoyDraining, envoyFixed}},
		{Proxy, 1, []Feature{gatewayPlain, gatewayRefused, gatewaySlot, gatewayRefund}},
		{Proxy, 3, []Feature{gatewayPlain, gatewaySlot}},
	}
}

package admin

import (
	"encoding/json/jsontext"
	"fmt"

	"weir/httpfront/internal/server"
	"weir/internal/overview"
	"weir/internal/releases"
)

// describeCluster serves GET /v1/cluster: the cluster as this node sees it.
func (a *Admin) describeCluster(r *server.Request) server.Answer {
	view := a.Cluster.View()
	status := a.Cluster.StatusOfAll(r.Context)
	now, stats := a.Cluster.Replication(), a.Cluster.Stats()
	info := overview.Cluster{
		Name: a.Self().Name, Label: a.Label, Epoch: fmt.Sprintf("%016x", view.Digest()), Lag: now.Lag.Seconds(),
		Transfers: overview.Transfers{
			Moving: now.Moving, Given: stats.HandedOver.Load(),
			Taken: stats.TakenOver.Load(), Keys: stats.CountsCopied.Load(),
		},
		Faults:  a.faults(status),
		Members: []overview.Member{},
	}
	for _, m := range view.Members() {
		member := overview.Member{
			Name: m.Name, State: m.State.String(), Zone: m.Zone,
			HTTP: m.HTTP, Admin: m.Admin, RPC: m.RPC,
			Version: m.Version, Policy: m.Policy,
			Owned: view.Owned(m.Name), Backed: a.replicasAt(m.Name),
			Circuit: "closed",
		}
		if a.Cluster.Circuit(m.Name) {
			member.Circuit = "open"
		}
		if s, ok := status[m.Name]; ok {
			member.LiveBuckets = &s.LiveCounts
		}
		info.Members = append(info.Members, member)
	}
	_, expect := a.Cluster.Expected()
	info.Notes = overview.ZoneNotes(info.Members, a.Cluster.Replicas(), expect)
	info.Notes = append(info.Notes, a.primaryNotes(view)...)
	info.Notes = append(info.Notes, headroomNotes(status)...)
	info.Notes = append(info.Notes, largePartitionNotes(status)...)
	for _, warning := range a.Limiter.Policy().OffWarnings() {
		info.Notes = append(info.Notes, overview.Note{Kind: "limits_off", Text: warning})
	}
	info.Primary = view.Primary()
	info.Rollback = rollback()
	if r.Query("refusals") == "true" {
		info.Refusals = a.countRefusals(r.Context)
	}
	return answer(info, jsontext.WithIndent("  "))
}

// replicasAt returns the number of partitions of which the member should hold the replica.
func (a *Admin) replicasAt(name string) int {
	return a.Cluster.View().ReplicasAt(name) * a.Cluster.Replicas()
}

// rollback describes the latest release, to which every cluster can go back.
func rollback() *overview.Rollback {
	latest := len(releases.Commits) - 1
	text := "Can go back to release " + releases.Numbers[latest] + ", with the flags and policy fields that it knows"
	return &overview.Rollback{Release: releases.Commits[latest], Text: text}
}

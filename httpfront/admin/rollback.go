package admin

import (
	"fmt"
	"slices"
	"time"

	"weir/cluster"
	"weir/internal/api/overview"
	"weir/internal/features"
	"weir/internal/records"
)

// uses returns the features that the state of the cluster needs. The first ones are the hardest to give up.
func (a *Admin) uses(reported map[string]cluster.MemberStatus) (uses []features.Use) {
	if a.Cluster.Records().Size(records.Overrides).Records > 0 {
		uses = append(uses, features.Use{Feature: features.Records})
	}
	if a.blocksNetworks() {
		uses = append(uses, features.Use{Feature: features.NetworkBlocks})
	}
	if until := lastPeriodEnd(reported); !until.IsZero() {
		uses = append(uses, features.Use{Feature: features.Periods, Detail: " until " + utc(until) + " or later"})
	}
	for f := range a.Cluster.Features().InUse().Rows() {
		uses = append(uses, features.Use{Feature: f.Bit})
	}
	if bucket, until := a.Limiter.Policy().Calendars().Renamed(a.Now()); bucket != "" {
		uses = append(uses, features.Use{Feature: features.Zones, Detail: fmt.Sprintf(" (%q, until %s)", bucket, utc(until))})
	}
	return uses
}

// lastPeriodEnd returns when the last word of a period or slots expires on any member, or zero.
func lastPeriodEnd(reported map[string]cluster.MemberStatus) (until time.Time) {
	for _, status := range reported {
		if status.ExtendedUntil.After(until) {
			until = status.ExtendedUntil
		}
	}
	return until
}

// rollback returns the oldest release to which the cluster can go back without losing counts. A member that has not
// reported is a fault in the same status.
func (a *Admin) rollback(members []overview.Member, reported map[string]cluster.MemberStatus) *overview.Rollback {
	zoned := slices.ContainsFunc(members, func(m overview.Member) bool { return m.Zone != "" })
	p := a.Limiter.Policy()
	newest := features.NewestFieldOf(p).OrNewer(*features.NewestDomainFieldOf(p))
	release, text := features.GoBack(a.uses(reported), zoned, newest)
	if features.RefusesTokenNames(release) && a.Tokens != nil && a.Tokens.HasNamesOrSupport() {
		text += ". First remove the names and the role support from the --tokens-file"
	}
	if release != "" && a.Cluster.WantedPrimary() != "" {
		text += ". Start the older release without --primary"
	}
	return &overview.Rollback{Release: release, Text: text}
}

// releaseFault returns how the release of a member falls short of what the cluster uses, or "".
func (a *Admin) releaseFault(member string, uses []features.Use) string {
	gate := a.Cluster.Features()
	if f := gate.Sidelined(member); f != nil {
		return "runs a release without " + f.Name + ", so it applies none and gets no partitions. Upgrade it"
	}
	for _, use := range uses {
		if name, f := gate.Lacking(use.Feature); name == member && f.Ignored != "" {
			return f.Ignored
		}
	}
	return ""
}

func utc(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

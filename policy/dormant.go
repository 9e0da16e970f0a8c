package policy

// A node that starts with an invalid file does not know the buckets of that namespace. Their counts and names stay untouched. But
// only the snapshot's note (the result of EncodeWindows) has the windows and calendars under which they were counted, and the
// next snapshot would lose these. So the policy keeps that part of the note until the file is valid again. It then compares the
// file with the note, as it would at a start.

import (
	"maps"
	"slices"

	"weir/internal/calendar"
	"weir/internal/records/names"
)

// dormant is what a policy remembers of its unavailable namespaces, for which the node has no valid file. Their counts stay, so
// snapshots must keep the settings under which they were counted, to compare them with the file once it is valid.
type dormant struct {
	// windows has the present and former windows of rules, by which their counts are found. It has those of all rules that the
	// policy lacks, because their IDs do not reveal a namespace.
	windows windowHistory
	// signatures has the settings on which the counts of the periods and long quotas depend, to notice an edit that restarts them.
	signatures []signature
	unreported []string // unreported names those of the periods that lack report, to notice an edit that adds it.
	// quotas has the same quotas as signatures, in the form that [Policy.DormantQuotas] returns.
	quotas []DormantQuota
}

func (p *Policy) isUnavailable(namespace string) bool {
	ns := p.otherNamed[namespace]
	return ns != nil && ns.Unavailable
}

// keepDormantWindows remembers the part of a history that may belong to an unavailable namespace.
func (p *Policy) keepDormantWindows(history windowHistory) {
	p.dormant.windows = nil
	if p.UnavailableNamespaces() == nil {
		return
	}
	p.dormant.windows = maps.Clone(history)
	for _, r := range p.namedRules() {
		delete(p.dormant.windows, r.id)
	}
	for _, b := range p.bucketsThatCarry() {
		delete(p.dormant.windows, plansID(b))
	}
}

// appendDormantEntries appends the dormant windows in the format of [Policy.EncodeWindows], one entry for each rule.
func (p *Policy) appendDormantEntries(dst []byte) []byte {
	for _, id := range slices.Sorted(maps.Keys(p.dormant.windows)) {
		windows := p.dormant.windows[id]
		dst = namedRule{id: id}.appendEntry(dst, windows[:min(len(windows), maxEntryWindows)]...)
	}
	return dst
}

// keepDormantSignatures remembers the signatures of an earlier policy that belong to unavailable namespaces. It returns the other
// signatures, with which the caller can compare the policy. The policy must already have the calendars of the earlier one.
func (p *Policy) keepDormantSignatures(earlier []signature, unreported []string) (others []signature) {
	p.dormant = dormant{windows: p.dormant.windows}
	for _, c := range earlier {
		if !p.isUnavailable(c.Namespace) {
			others = append(others, c)
			continue
		}
		if c.isSaved() {
			p.dormant.signatures = append(p.dormant.signatures, c)
			p.dormant.quotas = append(p.dormant.quotas, p.dormantQuota(c, !slices.Contains(unreported, c.Name)))
		}
		if slices.Contains(unreported, c.Name) {
			p.dormant.unreported = append(p.dormant.unreported, c.Name)
		}
	}
	return others
}

// DormantQuota is a period or a long quota that an unavailable namespace had when the node last knew its file.
//
// The node still holds its counts, and must mark its lists of usage as incomplete if it loses them.
type DormantQuota struct {
	Name string // Name is the name that operators know.
	// ID is a hash of the settings on which the quota's counts depend. It keeps the quota from being taken for a replaced one.
	ID BucketID
	// Period is the calendar that says when the quota's periods end. It is zero for a fixed or rolling quota.
	Period calendar.Period
	Report bool // Report is true if the quota has lists of usage. It can be true only with a Period.

	shape uint64 // shape is the hash by which the records of customers' periods refer to the quota, or 0 if it has no period.
}

// Has reports whether a name belongs to the quota.
func (q *DormantQuota) Has(n names.Name) bool { return n.Bucket() == q.shape }

func (p *Policy) dormantQuota(c signature, mayReport bool) DormantQuota {
	q := DormantQuota{Name: c.Name, ID: c.id()}
	if c.Period != "" {
		q.Period = p.calendars[calendar.Key{Bucket: c.Name, Length: c.length()}].Own
		q.Report = mayReport && !q.Period.IsZero()
		q.shape = shapeOf(c.Name, c.Key, c.length())
	}
	return q
}

// DormantQuotas returns the quotas of the unavailable namespaces, as far as a snapshot has described them. The caller must
// not change them.
func (p *Policy) DormantQuotas() []DormantQuota { return p.dormant.quotas }

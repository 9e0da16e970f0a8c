package limiter

import (
	"cmp"
	"context"
	"slices"
	"time"

	"weir/internal/audit"
	"weir/internal/effect"
	"weir/internal/fair"
	"weir/internal/override"
	"weir/internal/records"
	"weir/policy"
)

// historyTimeout is how long a change of a count or a block waits until disks have its history. After that the history
// still spreads, and the operator gets an answer before being tempted to repeat a refund.
const historyTimeout = 500 * time.Millisecond

// History returns the changes that operators have made to customers, who are named by [Limiter.SubjectHash].
func (l *Limiter) History() *audit.Log { return l.history }

func (l *Limiter) openHistory() {
	l.history = audit.New(l.cluster.Records(), l.now, func(ctx context.Context, batch []records.Record) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), historyTimeout)
		defer cancel()
		if _, err := l.cluster.WriteRecords(ctx, batch); err != nil {
			l.warnOfHistory(err)
		}
	})
}

func (l *Limiter) warnOfHistory(err error) {
	l.log.Warn("a change is missing from the history, and only the log has it", "error", err.Error())
}

// historyRecords returns the records of changes to overrides, or none if they do not fit. A full history must not
// prevent the change.
func (l *Limiter) historyRecords(changes ...audit.Change) []records.Record {
	batch := l.history.Records(changes...)
	if err := l.cluster.Records().Check(batch); err != nil {
		l.warnOfHistory(err)
		return nil
	}
	return batch
}

// overrideChange describes how one override replaces another. One of them may be nil.
func (l *Limiter) overrideChange(origin audit.Origin, before, after *Override) audit.Change {
	o := cmp.Or(after, before)
	c := origin.Change(l.SubjectHash(o.Subject), audit.Set, o.Name)
	c.Before, c.After = l.describeTerms(before), l.describeTerms(after)
	if after != nil {
		c.Reason = cmp.Or(after.Reason, c.Reason)
	}
	switch {
	case origin.Import:
		c.Action = audit.Import
	case o.Blocked && after == nil:
		c.Action, c.Name = audit.Unblock, ""
	case o.Blocked:
		c.Action, c.Name = audit.Block, ""
	case after == nil:
		c.Action = audit.Remove
	}
	return c
}

func (l *Limiter) describeTerms(o *Override) string {
	if o == nil {
		return ""
	}
	summary := override.Summarize(o, effect.EachPeriod(l.Policy(), o))
	if o.Until.IsZero() {
		return summary
	}
	return summary + ", " + audit.Until(o.Until)
}

// historyOfSet returns the history for overrides that are about to be set. It leaves out those that change nothing.
func (l *Limiter) historyOfSet(ctx context.Context, by string, list []Override) []records.Record {
	origin := audit.OriginOf(ctx)
	origin.Import = origin.Import || len(list) > 1
	changes := make([]audit.Change, 0, len(list))
	var pacer fair.Pacer
	for i := range list {
		pacer.Rest()
		o := &list[i]
		before := l.findOverride(o.Subject, o.Name)
		if before == nil || !isSame(*o, *before) {
			origin.By = cmp.Or(o.By, by)
			changes = append(changes, l.overrideChange(origin, before, o))
		}
	}
	return l.historyRecords(changes...)
}

// historyOfRemoval returns the history for an override that is about to be removed.
func (l *Limiter) historyOfRemoval(ctx context.Context, by string, s Subject, name string) []records.Record {
	before := l.findOverride(s, name)
	if before == nil {
		return nil
	}
	origin := audit.OriginOf(ctx)
	origin.By = by
	return l.historyRecords(l.overrideChange(origin, before, nil))
}

// findOverride returns an override in force, or nil.
func (l *Limiter) findOverride(s Subject, name string) *Override {
	list := l.Overrides(s)
	if i := slices.IndexFunc(list, func(o Override) bool { return o.Name == name }); i >= 0 {
		return &list[i]
	}
	return nil
}

// CallerOf returns the caller with a hash, if its account has a name or an override. It reads all of them.
func (l *Limiter) CallerOf(hash uint64) (_ policy.Caller, known bool) {
	p, n := l.Policy(), 0
	credentials := append([]string{policy.CredentialSession, policy.CredentialBot, policy.CredentialBearer, policy.CredentialAdminKey}, p.Credentials...)
	var c policy.Caller
	matches := func(account, application string) bool {
		n++
		fair.Yield(n)
		for i := 0; account != "" && i < len(credentials); i++ {
			c = policy.Caller{Account: account, Credential: &credentials[i], Application: application}
			if caller, _ := p.Caller(l.keys, &c); caller == hash {
				return true
			}
		}
		return false
	}
	for s := range l.overrides.index.After(Subject{}, l.now().UnixNano()) {
		if s.Param != "" { // accounts come first
			break
		}
		if matches(s.Value, "") {
			return c, true
		}
	}
	for periods := range l.names.All() {
		key := periods[0].Fields().Key
		if matches(key.Value("account"), key.Value("application")) {
			return c, true
		}
	}
	return policy.Caller{}, false
}

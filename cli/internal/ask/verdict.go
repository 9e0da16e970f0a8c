package ask

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/english"
	"weir/internal/records/names"
	"weir/limiter"
	"weir/limiter/customers"
	"weir/policy"
)

// describeVerdict returns the sentence that says whether the caller is limited now, and why.
func (r *reasons) describeVerdict(caller string) string {
	v := &r.Verdict
	switch {
	case v.State == customers.NotLimited:
		return r.describeFree(caller)
	case v.State == customers.Blocked && len(r.Blocks) > 0:
		return describeBlocks(caller, r.Blocks, r.Credentials)
	case v.State == customers.Blocked:
		return describeParamBlocks(r.Overrides)
	case v.State == customers.Limited && r.onlyWaits():
		return caller + " is limited now: its requests " + r.describeWaits() + "\n"
	case r.onlyWaits() && slices.ContainsFunc(v.Limits, isAssumed):
		return caller + " may be limited now: unless its requests bring a higher limit, they " + r.describeWaits() + "\n"
	case v.State == customers.Limited:
		return caller + " is limited now: refused " + joinCauses(append(r.causesInLimits(), causesIn(v.Refusals)...)) + "\n"
	case len(v.Limits) > 0 && !slices.ContainsFunc(v.Limits, isAssumed):
		return caller + " may be limited now: refused " + joinCauses(r.causesInLimits()) + "\n"
	case len(v.Limits) > 0:
		return caller + " may be limited now: unless its requests bring a higher limit, they are refused " + joinCauses(r.causesInLimits()) + "\n"
	case len(v.Refusals) > 0:
		return caller + " may be limited now: one unit passes, but requests like its last are refused " + joinCauses(causesIn(v.Refusals)) + "\n"
	}
	return caller + " may be limited now: a count could not be read\n"
}

// onlyWaits reports whether each cause in the verdict is a bucket in which requests wait for a slot.
func (r *reasons) onlyWaits() bool {
	v := &r.Verdict
	refuses := func(s limiter.Standing) bool { return s.Wait == 0 }
	return len(v.Limits) > 0 && len(v.Refusals) == 0 && !slices.ContainsFunc(v.Limits, refuses)
}

// describeWaits returns the end of a sentence whose subject is the caller's requests.
func (r *reasons) describeWaits() string {
	var waits []string
	for _, s := range r.Verdict.Limits {
		waits = append(waits, "up to "+wait(s.Wait)+" for a slot of bucket "+(*standing)(&s).label(r.given))
	}
	return "wait " + joinCauses(waits)
}

// describeFree returns the verdict for a caller that no limit refuses now. It claims no more than weir has examined.
func (r *reasons) describeFree(caller string) string {
	switch {
	case r.lacksCaller() && len(r.Refusals) == 0 && r.bucket != "":
		return caller + " was not examined\n"
	case r.findsNothing():
		return caller + " has no count, override or recent refusal that weir can find\n"
	case r.lacksCaller() && len(r.Refusals) == 0:
		return "No limit of " + caller + " refuses now, and weir remembers no recent refusal\n"
	case len(r.Refusals) > 0:
		last := &r.Refusals[0]
		if last.Reason != "no_identity" { // A missing address keeps refusing until the API server sends one.
			caller += " is not limited now. It"
		}
		return fmt.Sprintf("%s was last refused at %s %s\n", caller, instant(last.Last, last.Last), cause(last.Reason, bucketOf(last)))
	case len(r.Limits) > 0, len(r.Shadow) > 0:
		return caller + " is not limited now\n"
	case r.isSearch && len(r.Missing)+len(r.Overrides) == 0: // a quota can be spent without a refusal
		return caller + " has no recent refusal that weir remembers; a peek shows what it has left\n"
	}
	return caller + " is not limited now, and weir remembers no recent refusal\n"
}

// findsNothing reports whether weir has searched for a customer and found no trace, as happens if its name is misspelt.
func (r *reasons) findsNothing() bool {
	traces := len(r.Refusals) + len(r.Shadow) + len(r.Overrides) + len(r.Blocks)
	isWhole := r.hasCounts && r.bucket == "" && len(r.Missing) == 0
	isCounted := r.HasRuleCounts || slices.ContainsFunc(r.standings(), customers.MayBeInUse)
	return isWhole && traces == 0 && !isCounted
}

// lacksCaller reports whether the operator has given only params, although some buckets count by something else. The answer then
// lacks those buckets, and their refusals.
func (r *reasons) lacksCaller() bool { return r.hasOnlyParams && len(r.NotExamined) > 0 }

func (r *reasons) causesInLimits() (causes []string) {
	for _, s := range r.Verdict.Limits {
		causes = append(causes, (*standing)(&s).describeRefusal(r.given))
	}
	return causes
}

// causesIn returns the causes of the refusals. It names each limit once, with the longest wait.
func causesIn(refusals []customers.Refusal) (causes []string) {
	if i := slices.IndexFunc(refusals, func(r customers.Refusal) bool { return r.Reason == "blocked" }); i >= 0 {
		refusals = refusals[i : i+1] // The block of a param also bans its buckets, so their refusals add nothing.
	}
	waits := make(map[string]float64)
	slots := make(map[string]bool) // These causes get no wait, because a slot returns when its request ends.
	for _, r := range refusals {
		by := cause(r.Reason, bucketOf(&r))
		isBlocked := !r.BlockedUntil.IsZero()
		if isBlocked {
			by = cause(limiter.ReasonBucket, bucketOf(&r)) + penaltySuffix
		}
		if r.Approximate {
			by += approximateSuffix
		}
		if r.Oversized > 0 {
			by += ", at a cost of " + english.Number(r.Oversized)
		}
		if waits[by] == 0 {
			causes = append(causes, by)
		}
		waits[by] = max(waits[by], r.RetryAfter)
		slots[by] = r.Reason == "concurrency" && !isBlocked
	}
	for i, by := range causes {
		if !slots[by] {
			causes[i] = by + ", free again in " + wait(waits[by])
		}
	}
	return causes
}

// describeOutOfReach returns a line for each bucket that would refuse some requests even if it were unused.
func (r *reasons) describeOutOfReach() string {
	var lines []string
	for _, s := range r.standings() {
		isCause := slices.ContainsFunc(r.Verdict.Limits, func(cause limiter.Standing) bool { return cause.Bucket == s.Bucket })
		switch {
		case isCause, !s.Enforced:
		case len(s.Needs) > 0:
			lines = append(lines, printable(s.Bucket)+" "+(*standing)(&s).needs()+"\n")
		case s.TooCostly.Cost > s.Limit:
			lines = append(lines, printable(s.Bucket)+" has "+(*standing)(&s).left()+", which is above its limit\n")
		}
	}
	const most = 8
	slices.Sort(lines)
	lines = slices.Compact(lines)
	return strings.Join(lines[:min(len(lines), most)], "")
}

// describePenalties returns a line for each running penalty of a bucket's block_for, with the command that ends it.
func (r *reasons) describePenalties() string {
	const most = 8
	var lines []string
	add := func(bucket string, until time.Time, hasCustomer bool, remedy string) {
		if r.Support && !hasCustomer {
			remedy = ", ask an admin"
		}
		line := printable(fmt.Sprintf("%s blocks it until %s; to lift that%s", bucket, minute(until), remedy)) + "\n"
		if len(lines) < most && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	for _, s := range r.Verdict.Limits {
		if !s.BlockedUntil.IsZero() {
			add(s.Bucket, s.BlockedUntil, namesCustomer(s.Key), ": "+string(r.port.withFlags(resetCommand(s.Bucket, s.Key, r.ip))))
		}
	}
	for _, f := range r.Verdict.Refusals {
		switch {
		case f.BlockedUntil.IsZero():
		case f.Bucket == "":
			remedy := ", send its check with the action reset"
			if f.Namespace != "" {
				remedy += " to /ns/" + f.Namespace
			}
			add("The limit in the request", f.BlockedUntil, false, remedy)
		default: // A refusal does not show all parts of its bucket's key.
			remedy := ", add what its key lacks to: " + string(r.port.withFlags(r.resetOf(&f)))
			add(f.Bucket, f.BlockedUntil, f.OfCustomer, remedy)
		}
	}
	return strings.Join(lines, "")
}

// namesCustomer reports whether the key of a limit has an account or a param, so that the role support may reset it.
func namesCustomer(key map[string]string) bool {
	for part := range key {
		if part != names.Route {
			return true
		}
	}
	return false
}

// resetOf returns the command for a reset, with everything that is known about a refused request.
func (r *reasons) resetOf(f *customers.Refusal) commandText {
	key := make(map[string]string)
	maps.Copy(key, r.given)
	params, _ := url.ParseQuery(f.Params) // the node has encoded it
	for name := range params {
		key[policy.PartOf(name)] = params.Get(name)
	}
	if f.Credential != "" {
		// Without an account, the command would reset the count of the address.
		key[names.Account] = cmp.Or(key[names.Account], "ID")
		key[names.Credential] = f.Credential
		key[names.Application] = f.Application
	}
	return resetCommand(f.Bucket, key, f.IP)
}

// resetCommand returns the command that resets the count with that key and address.
func resetCommand(bucket string, key map[string]string, ip string) commandText {
	c := commandText("weir decide --action reset").with("bucket", bucket)
	for _, part := range slices.Sorted(maps.Keys(key)) {
		name := strings.TrimPrefix(part, names.ParamPrefix)
		if policy.PartOf(name) == part {
			c = c.with("param", name+"="+key[part])
		}
	}
	c = c.with("account", key[names.Account]).with("credential", key[names.Credential])
	return c.with("application", key[names.Application]).with("ip", ip)
}

// describeUnexamined says what the verdict assumes, and which buckets it does not cover, if that could change it.
func (r *reasons) describeUnexamined() string {
	if r.Verdict.State == customers.Limited || r.Verdict.State == customers.Blocked {
		return ""
	}
	const most = 5
	buckets := slices.DeleteFunc(slices.Clone(r.NotExamined), func(name string) bool {
		return slices.ContainsFunc(r.Verdict.Refusals, func(f customers.Refusal) bool { return f.Bucket == name })
	})
	if more := len(buckets) - most; more > 1 {
		buckets = append(buckets[:most], number(more)+" more")
	}
	text := ""
	mayRefuse := func(s limiter.Standing) bool { return s.Assumed && s.Enforced }
	if r.Verdict.State == customers.NotLimited && !r.findsNothing() && slices.ContainsFunc(r.standings(), mayRefuse) {
		text = "This holds unless your API sends a plan or a limit with the request\n"
	}
	switch {
	case len(buckets) == 0:
	case r.lacksCaller():
		text += "Not examined: " + printable(enumerate(buckets)) + "\n" + describeNeedOfAccount(r.NeedAccount)
	default:
		text += "Not examined, apart from recent refusals: " + printable(enumerate(buckets)) + "\n"
	}
	return text
}

// describeNeedOfAccount returns a line that says how to examine the buckets which count each account, if there are any.
func describeNeedOfAccount(buckets []string) string {
	const remedy = " the account: add --account ID\n"
	switch len(buckets) {
	case 0:
		return ""
	case 1:
		return printable(buckets[0]) + " needs" + remedy
	}
	return number(len(buckets)) + " of them need" + remedy
}

package file

import (
	"regexp"
	"strings"

	"weir/internal/features"
	"weir/policy"
)

// The paths of sections. A * stands for a name that the author has chosen, or for an item of a list.
const (
	inBucket = "buckets.*."
	inRule   = "allowances.*.*."
)

// fieldReleases has the first release of every field, for the advice on going back. Give a new field the number of the next release.
var fieldReleases = byPath([]fieldRow{
	{"0.2", "", "version test_mode switches client_ip forward_auth strip_prefixes ratelimit_headers"},
	{"0.2", "", "global bypass_flag on_unreachable on_full buckets routes allowances"},
	{"0.2", "switches.", "disable_rate_limits relax_registration_rate_limits"},
	{"0.2", "client_ip.", "required header trusted_hops"},
	{"0.2", "forward_auth.", "from identity_headers"},
	{"0.2", "global.", "limit window flags enforce"},
	{"0.2", inBucket, "limit window flags counts enforce exempt_from_global keyed_by scope section"},
	{"0.2", inRule, "kind key limit window shape code path other_path wait_unit scope"},
	{"0.2", inRule, "optional off_with counts cleared_by_succeed effect notes"},

	{"0.3", "", "credentials response mode"},
	{"0.3", "client_ip.", "ipv6_prefix exempt"},
	{"0.3", "forward_auth.", "params"},
	{"0.3", "global.", "effect"},
	{"0.3", inBucket, "period zone starts hold key optional status"},
	{"0.3", "response.", "headers refusal"},
	{"0.3", "response.refusal.", "status headers body"},

	{"0.4", "global.", "burst"},
	{"0.4", "global.flags.*.", "limit window burst"},
	{"0.4", inBucket, "report notify fixed rolling burst wait refusal"},
	{"0.4", inBucket + "flags.*.", "limit window burst"},
	{"0.4", inBucket + "refusal.", "status headers body"},
	{"0.4", "response.", "tightest"},

	{"0.5", inBucket, "block_for exempt"},
	{"0.5", inRule, "refusal"},
	{"0.5", inRule + "refusal.", "status headers body"},

	{"0.8", inBucket, "refund_on"},
})

// domainFieldReleases has the first release of each field of a domain's file that 0.2 refuses.
var domainFieldReleases = byPath([]fieldRow{
	{"0.20", "", "fixed_windows"},
})

// noteDomainField keeps the newest field of the domains' files. A release refuses an unknown one whatever its value is.
func (r *reader) noteDomainField(name string) {
	r.newest = r.newest.OrNewer(features.PolicyField{Name: name, Since: domainFieldReleases[name]})
}

// laterValues are the values that a field has accepted only since a later release. They leave out the
// many spellings and higher bounds that 0.3 added, such as 1_000 and "1 minute", so the advice for 0.2 has a reservation.
var laterValues = []struct {
	since, name string
	matches     func(placed) bool
}{
	{"0.3", `the route "*"`, func(v placed) bool { return v.isRoute() && v.key == policy.AnyRoute }},
	{"0.3", "a framework's spelling of a route", func(v placed) bool { return v.isRoute() && tryRoute(v.key) == nil }},
	{"0.3", "a parameter with a suffix", func(v placed) bool { return v.isRoute() && suffixedParam.MatchString(v.key) }},
	{"0.3", "global in a route", func(v placed) bool { return v.isIn("routes.") && v.text == policy.GlobalBucket }},
	{"0.3", "counts: costs.NAME", func(v placed) bool { return v.path == inBucket+"counts" && strings.HasPrefix(v.text, "costs.") }},
	{"0.3", "a param in the key of a rule", func(v placed) bool { return v.isIn(inRule+"key") && strings.HasPrefix(v.text, "params.") }},

	{"0.4", "the value unlimited", func(v placed) bool { return strings.HasSuffix(v.path, ".flags.*") && v.text == "unlimited" }},
	{"0.4", "the method ANY", func(v placed) bool { return v.isRoute() && strings.HasPrefix(strings.ToUpper(v.key), "ANY ") }},
	{"0.4", "the cost of a route", func(v placed) bool { return v.isIn("routes.") && v.kind == mapping }},
	{"0.4", "a text as a body", func(v placed) bool { return v.path == "response.refusal.body" && v.kind == text }},
	{"0.4", "the placeholders percent, near, window and cost", func(v placed) bool { return v.hasPlaceholder(laterPlaceholder) }},

	{"0.5", "a param as a placeholder", func(v placed) bool { return v.hasPlaceholder(paramPlaceholder) }},

	{"0.7", "null as a field's value", func(v placed) bool { return v.isNull && fieldReleases[v.path] != "" }},
	{"0.7", "a number with an exponent", func(v placed) bool { return !v.isTemplate() && exponentPattern.MatchString(v.text) }},

	{"0.9", "refund_on: [handler]", func(v placed) bool {
		return v.isIn(inBucket+"refund_on") && strings.Contains(strings.ToLower(v.text), "handler")
	}},
}

var (
	suffixedParam    = regexp.MustCompile(`/:\w+[.:]`)
	laterPlaceholder = regexp.MustCompile(`\{\s*([^{}]*\.)?(percent|near|window|cost)\s*\}`)
	paramPlaceholder = regexp.MustCompile(`\{\s*params\.\w+\s*\}`)
)

// fieldRow lists the fields that a release has added to a section.
type fieldRow struct{ since, section, names string }

func byPath(rows []fieldRow) map[string]string {
	releases := map[string]string{}
	for _, row := range rows {
		for name := range strings.FieldsSeq(row.names) {
			releases[row.section+name] = row.since
		}
	}
	return releases
}

// placed is a value with its path, such as buckets.*.limit.
type placed struct {
	*value
	path string
}

func (v placed) isIn(section string) bool { return strings.HasPrefix(v.path, section) }

func (v placed) isRoute() bool { return v.path == "routes.*" }

func (v placed) isTemplate() bool {
	return strings.Contains(v.path, ".headers.") || strings.Contains(v.path, ".body")
}

func (v placed) hasPlaceholder(pattern *regexp.Regexp) bool {
	return v.isTemplate() && pattern.MatchString(strings.ReplaceAll(v.text, "{{", ""))
}

// newestField returns the first of the newest fields and values in a section. It reads the file's values instead of the
// policy, because a release also refuses an unknown field that only repeats the default.
func newestField(section string, values []*value) (newest features.PolicyField) {
	for _, child := range values {
		v := placed{child, section + child.key}
		since, isField := fieldReleases[v.path]
		if isField {
			newest = newest.OrNewer(features.PolicyField{Name: strings.TrimPrefix(v.path, inBucket), Since: since})
		} else {
			v.path = section + "*"
		}
		for _, later := range laterValues {
			if later.matches(v) {
				newest = newest.OrNewer(features.PolicyField{Name: later.name, Since: later.since, IsValue: true})
			}
		}
		if len(v.values) > 0 {
			newest = newest.OrNewer(newestField(v.path+".", v.values))
		}
	}
	return newest
}

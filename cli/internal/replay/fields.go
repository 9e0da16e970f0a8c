package replay

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/leaky"
)

// Format says where a log has the parts of a request.
type Format struct {
	// These name fields of JSON lines or of #Fields, such as request.uri. An empty name selects the field of the detected format.
	Time, Method, Path, Host, Address, Account, Status string
	// Params and Costs map the name of a param or cost to its field. The unnamed cost is under "".
	Params, Costs map[string]string

	Duration     string        // Duration names the field with the time from the arrival to Time.
	DurationUnit time.Duration // DurationUnit applies to durations without a unit. 0 selects that of the format, or seconds.
	LoggedTime   string        // LoggedTime says what the time of a line is: arrival, end, or "" if the format decides.

	ForwardedFor bool // ForwardedFor makes X-Forwarded-For replace the peer's address.
	MissingHops  *int // MissingHops is the number of entries that the logged header lacks, or nil if the format decides.

	// HeaderPosition says whether X-Forwarded-For is the first or the last of the addresses that begin a line of the combined
	// format. It is "" if that is unknown.
	HeaderPosition string

	IgnoreAccounts bool
	// RefusedNames says what counts for a user name that the server has never admitted: account, address, or "" if unknown.
	RefusedNames string
}

// named returns the optional fields that the user has named.
func (f *Format) named() []string {
	names := []string{f.Address, f.Account, f.Host, f.Status, f.Duration}
	names = slices.Concat(names, slices.Sorted(maps.Values(f.Params)), slices.Sorted(maps.Values(f.Costs)))
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// bindSchemas registers the fields of all schemas with the extractor.
func (p *parser) bindSchemas() {
	bind := func(flag string, usual names) (fields []*field) {
		if flag != "" {
			usual = names{flag}
		}
		for _, name := range usual {
			fields = append(fields, p.json.field(name))
		}
		return fields
	}
	for _, s := range schemas {
		// With another time or method it is another format, whose duration may have another unit.
		if p.Time != "" && !slices.Contains(s.time, p.Time) || p.Method != "" && !slices.Contains(s.method, p.Method) {
			s.duration, s.arrival = nil, false
			s.peer, s.form = nil, eitherForm
			s.verified = false
		}
		if p.Duration != "" {
			s.unit, s.fraction, s.arrival = time.Second, false, false
		}
		if p.DurationUnit != 0 && !s.arrival {
			s.unit, s.fraction = p.DurationUnit, false
		}
		if p.Address != "" {
			s.forwarded, s.header, s.peer = nil, nil, nil
		}
		sender := bind("", s.sender)
		for _, f := range sender {
			f.mayBeBoolean = true
		}
		p.schemas = append(p.schemas, schema[[]*field]{
			date: bind("", s.date), time: bind(p.Time, s.time), duration: bind(p.Duration, s.duration), unit: s.unit, arrival: s.arrival,
			method: bind(p.Method, s.method), path: bind(p.Path, s.path), host: bind(p.Host, s.host),
			address: bind(p.Address, s.address), forwarded: bind("", s.forwarded), account: bind(p.Account, s.account),
			status: bind(p.Status, s.status), peer: bind("", s.peer), header: bind("", s.header), form: s.form,
			sender: sender, fraction: s.fraction, verified: s.verified,
		})
	}
	p.json.field("logger")
	for _, name := range istioFields {
		p.json.field(name)
	}
	p.bindEnvelopes()
}

func first(fields []*field) string {
	for _, f := range fields {
		if f.value != "" {
			return f.value
		}
	}
	return ""
}

// detect returns the schema of the extracted fields, or what the closest one misses.
func (p *parser) detect() (*schema[[]*field], error) {
	var closest *missingFields
	for i := range p.schemas {
		s := &p.schemas[i]
		if first(s.time) != "" && first(s.method) != "" && first(s.path) != "" {
			return s, nil
		}
	}
	for i := range p.schemas {
		if m := p.missing(&p.schemas[i]); closest == nil || len(m.parts) < len(closest.parts) {
			closest = m
		}
	}
	return nil, closest
}

// readFields fills a rawEntry from the extracted fields.
func (p *parser) readFields(r *rawEntry) error {
	s, err := p.detect()
	if err != nil {
		return err
	}
	if logger := p.json.named["logger"].value; strings.HasPrefix(logger, "http.log.error") || strings.HasPrefix(logger, "http.handlers.") {
		return errRepeated // Caddy also writes an access line for the request
	}
	if slices.ContainsFunc(s.sender, indicatesSubrequest) {
		return errRepeated
	}
	if p.isOutgoing(p.istioCallInJSON()) {
		return errOutgoing
	}
	r.mayBeSubrequest = len(s.sender) > 0 && first(s.sender) == ""
	r.peer, r.form, r.hasHeader = first(s.peer), s.form, first(s.header) != ""
	r.verified = s.verified
	r.setStatus(first(s.status))
	r.stamp, r.method, r.target = first(s.time), first(s.method), first(s.path)
	r.host, r.address, r.forwarded, r.account = first(s.host), first(s.address), first(s.forwarded), first(s.account)
	r.method, _, _ = strings.Cut(r.method, " ") // either field may be a request line
	if word, _, _ := strings.Cut(r.target, " "); word == r.method {
		r.setRequest(r.target)
	}
	if date := first(s.date); date != "" && strings.IndexByte(r.stamp, ':') == 2 {
		r.stamp = date + "T" + r.stamp
	}
	if strings.ContainsAny(r.forwarded, `+%\`) {
		r.forwarded = listEscapes.Replace(r.forwarded)
	}
	if err := p.readDuration(r, s); err != nil {
		return err
	}
	return p.readParamsAndCosts(&r.entry)
}

// indicatesSubrequest reports whether a field says that Cloudflare has sent the request for a visit, which has a line of its own.
func indicatesSubrequest(f *field) bool {
	if f.name == "ParentRayID" {
		return strings.Trim(f.value, "0") != ""
	}
	return f.value == "true" || f.value == "earlyHintsCache" || strings.HasPrefix(f.value, "edgeWorker")
}

func (p *parser) readDuration(r *rawEntry, s *schema[[]*field]) error {
	r.mayBeEnd, r.isArrival = !s.arrival, s.arrival
	text, unit := first(s.duration), s.unit
	if unit == 0 {
		if unit = time.Millisecond; strings.Contains(text, ".") {
			unit = time.Second
		}
	}
	switch {
	case text == "":
	case s.fraction && text != "0" && isWholeNumber(text): // Caddy's duration_format is ms or nano
		r.unitUnknown = true
	case r.setDuration(text, unit):
		r.unitAssumed = p.Duration != "" && p.DurationUnit == 0 && !hasUnit(text) // a detected format has its unit
		r.mayBeArrival = hasBrackets(r.stamp) && !strings.Contains(text, ".")
	case p.Duration != "":
		return fmt.Errorf("the duration %.40q in the field %q is not between 0 and 30 days; check the unit in --duration-field",
			text, p.Duration)
	}
	return nil
}

// listEscapes are the ways in which IIS and CloudFront write the separators of a list.
var listEscapes = strings.NewReplacer("+", " ", "%20", " ", "%2520", " ", `\x20`, " ", "%2C", ",")

func (p *parser) readParamsAndCosts(e *entry) error {
	for name, field := range p.Params {
		if value := p.json.named[field].value; value != "" {
			set(&e.params, name, value)
		}
	}
	for name, field := range p.Costs {
		if value := p.json.named[field].value; value != "" {
			cost, err := strconv.ParseFloat(value, 64) // exact up to MaxCost
			if err != nil || cost < 0 || cost != math.Trunc(cost) {
				return fmt.Errorf("the cost %.40q in the field %q is not a whole number of 0 or more", value, field)
			}
			set(&e.costs, name, int64(min(cost, leaky.MaxCost)))
		}
	}
	return nil
}

func set[V any](m *map[string]V, key string, value V) {
	if *m == nil {
		*m = make(map[string]V)
	}
	(*m)[key] = value
}

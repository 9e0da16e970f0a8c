package load

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// Verdict is the outcome of one decision in an answer.
type Verdict uint8

// Flags of a Verdict.
const (
	Allowed Verdict = 1 << iota
	Refused
	Degraded
)

// Placeholders for the number of a key in a request: its decimal digits, or the digits in the
// groups of an IPv6 address.
const (
	Placeholder        = "{key}"
	GroupedPlaceholder = "{key in groups}"

	// SubnetPlaceholder has only two groups, which tell so many Subnets of a /32 apart.
	SubnetPlaceholder = "{key in two groups}"
	Subnets           = 100_000_000

	digits        = "000000000000"
	groupedDigits = "0000:0000:0000"
	subnetDigits  = "0000:0000"
)

// Format is the format of HTTP requests to a target, and of its answers.
type Format struct {
	Method  string
	Path    string // may have placeholders
	Headers string // additional ones, each with CR LF; may have placeholders
	Body    string // of one decision; may have placeholders
	Array   bool   // a call for several decisions has a JSON array of bodies

	// Judge sets the verdict of each decision in an answer.
	Judge func(status int, body []byte, verdicts []Verdict) error
	// Inspect parses an answer completely. The run does that with some answers. It may be nil.
	Inspect func(body []byte, verdicts []Verdict) error
}

// prepared is a request, with the positions of its keys.
type prepared struct {
	text   []byte
	ends   []int // of the digits of each key
	widths []int // the number of those digits
}

// prepare returns a request for a number of decisions, with room for the keys.
func (f *Format) prepare(host string, batch int) (*prepared, error) {
	if batch > 1 && !f.Array {
		return nil, errors.New("this target is asked for one decision at a time")
	}
	body := f.Body
	if batch > 1 {
		body = "[" + strings.Repeat(f.Body+",", batch-1) + f.Body + "]"
	}
	p := new(prepared)
	path := p.expand(f.Path, len(f.Method)+1)
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: %s\r\n", f.Method, path, host)
	head += p.expand(f.Headers, len(head))
	if batch > 1 && len(p.ends) > 0 {
		return nil, errors.New("a header or a path with a key asks for one decision at a time")
	}
	// The length of the body does not depend on where it begins.
	length := len(new(prepared).expand(body, 0))
	p.text = fmt.Appendf(nil, "%sContent-Length: %d\r\n\r\n", head, length)
	p.text = append(p.text, p.expand(body, len(p.text))...)
	return p, nil
}

// expand replaces the placeholders of a text by digits, and records where they end if the text
// begins at that position.
func (p *prepared) expand(text string, at int) string {
	var out strings.Builder
	for text != "" {
		stands := ""
		switch {
		case strings.HasPrefix(text, Placeholder):
			text, stands = text[len(Placeholder):], digits
		case strings.HasPrefix(text, GroupedPlaceholder):
			text, stands = text[len(GroupedPlaceholder):], groupedDigits
		case strings.HasPrefix(text, SubnetPlaceholder):
			text, stands = text[len(SubnetPlaceholder):], subnetDigits
		default:
			out.WriteByte(text[0])
			text = text[1:]
			continue
		}
		out.WriteString(stands)
		p.ends = append(p.ends, at+out.Len())
		p.widths = append(p.widths, strings.Count(stands, "0"))
	}
	return out.String()
}

// set writes the keys into the request: a single key into all positions, or one into each body.
func (p *prepared) set(keys []uint64) {
	each := max(len(p.ends)/len(keys), 1)
	for i, end := range p.ends {
		key := keys[i/each]
		for j, left := end-1, p.widths[i]; left > 0; j-- {
			if p.text[j] == ':' {
				continue
			}
			p.text[j] = byte('0' + key%10)
			key /= 10
			left--
		}
	}
}

// Decide returns the format of weir's POST /v1/decide with this request.
func Decide(body string) Format {
	return Format{
		Method: "POST", Path: "/v1/decide", Headers: "Content-Type: application/json\r\n",
		Body: body, Array: true, Judge: judgeDecisions, Inspect: inspectDecisions,
	}
}

var (
	decisionBegins = []byte(`{"allowed":`)
	isDegraded     = []byte(`"degraded":true`)
)

// judgeDecisions reads only the first member of every decision. No other object in an answer begins
// with it.
func judgeDecisions(status int, body []byte, verdicts []Verdict) error {
	if status != 200 {
		return statusError(status)
	}
	rest := body
	for i := range verdicts {
		at := bytes.Index(rest, decisionBegins)
		if at < 0 {
			return fmt.Errorf("%d decisions, not %d", i, len(verdicts))
		}
		rest = rest[at+len(decisionBegins):]
		switch {
		case bytes.HasPrefix(rest, []byte("true")):
			verdicts[i] = Allowed
		case bytes.HasPrefix(rest, []byte("false")):
			verdicts[i] = Refused
		default:
			return errors.New("a decision that is none")
		}
	}
	if bytes.Contains(rest, decisionBegins) {
		return fmt.Errorf("more decisions than the %d asked for", len(verdicts))
	}
	if bytes.Contains(body, isDegraded) {
		for i := range verdicts {
			verdicts[i] |= Degraded
		}
	}
	return nil
}

type statusError int

func (s statusError) Error() string { return fmt.Sprintf("status %d", int(s)) }

// decision is the part of an answer that inspectDecisions checks.
type decision struct {
	Allowed *bool             `json:"allowed"`
	Status  int               `json:"status"`
	Headers map[string]string `json:"headers"`
	Body    json.RawMessage   `json:"body"`
	Buckets []struct {
		Bucket     string   `json:"bucket"`
		Allowed    *bool    `json:"allowed"`
		Limit      int64    `json:"limit"`
		Remaining  *int64   `json:"remaining"`
		RetryAfter *float64 `json:"retry_after"`
		ResetAfter *float64 `json:"reset_after"`
	} `json:"buckets"`
}

// inspectDecisions parses an answer, and checks that it is consistent and matches the verdicts.
func inspectDecisions(body []byte, verdicts []Verdict) error {
	all := make([]decision, 1)
	var into any = &all[0]
	if body[0] == '[' {
		into = &all
	}
	if err := json.Unmarshal(body, into); err != nil {
		return err
	}
	if len(all) != len(verdicts) {
		return fmt.Errorf("%d decisions, not %d", len(all), len(verdicts))
	}
	for i, d := range all {
		allowed := verdicts[i]&Allowed != 0
		switch {
		case d.Allowed == nil || *d.Allowed != allowed:
			return fmt.Errorf("decision %d is not what it begins with", i)
		case len(d.Buckets) == 0:
			return fmt.Errorf("decision %d has no buckets", i)
		case !allowed && (d.Status < 400 || d.Headers["Retry-After"] == "" || d.Body == nil):
			return fmt.Errorf("decision %d refuses without what a refusal needs", i)
		}
		refused := false
		for _, b := range d.Buckets {
			if b.Allowed == nil || b.Remaining == nil || b.RetryAfter == nil || b.ResetAfter == nil {
				return fmt.Errorf("bucket %q of decision %d lacks a member", b.Bucket, i)
			}
			refused = refused || !*b.Allowed
			if *b.Remaining < 0 || *b.Remaining > b.Limit || *b.Allowed != (*b.RetryAfter == 0) && !*b.Allowed {
				return fmt.Errorf("bucket %q of decision %d has %d left of %d, and a wait of %v", b.Bucket, i, *b.Remaining, b.Limit, *b.RetryAfter)
			}
		}
		if refused == allowed {
			return fmt.Errorf("decision %d and its buckets contradict each other", i)
		}
	}
	return nil
}

// Template returns the format of any limiter with an HTTP API for single decisions. Status 429 refuses
// and 2xx admits, unless refusing is not empty and in the answer, or the answer is a refusal of weir.
func Template(method, target, headers, body, refusing string) (Format, error) {
	u, err := url.Parse(target)
	if err != nil {
		return Format{}, err
	}
	path := strings.ReplaceAll(u.RequestURI(), url.PathEscape(Placeholder), Placeholder)
	return Format{
		Method: method, Path: path, Headers: headers, Body: body,
		Judge: func(status int, body []byte, verdicts []Verdict) error {
			switch {
			case status == 429, status/100 == 2 && refusing != "" && bytes.Contains(body, []byte(refusing)):
				verdicts[0] = Refused
			case status/100 == 2:
				return judgeSuccess(body, verdicts)
			default:
				return statusError(status)
			}
			return nil
		},
	}, nil
}

// judgeSuccess judges an answer to a template that has status 2xx. weir refuses with that status, too.
func judgeSuccess(body []byte, verdicts []Verdict) error {
	if bytes.HasPrefix(body, []byte(`[{"allowed":`)) || bytes.HasPrefix(body, []byte(`[{"error":`)) {
		return judgeDecisions(200, body, verdicts)
	}
	verdicts[0] = Allowed
	if bytes.HasPrefix(body, []byte(`{"allowed":false`)) {
		verdicts[0] = Refused
	}
	if bytes.Contains(body, isDegraded) {
		verdicts[0] |= Degraded
	}
	return nil
}

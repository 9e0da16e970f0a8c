package replay

import (
	"bytes"
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"
)

// entry is a logged request.
type entry struct {
	at             int64 // at is the time of the arrival, in Unix nanoseconds.
	method, target string
	address        string // address is the client's. It may be a list, as in X-Forwarded-For.
	relayed        string // relayed is X-Forwarded-For as it arrived. It replaces address if the policy trusts several hops.
	account        string
	duration       time.Duration // duration is the time from the arrival to the end, or 0 if the log does not show it.
	status         int           // status is 0 if the log has none.
	params         map[string]string
	costs          map[string]int64 // costs has the unnamed cost under "".

	source *source
	line   int64
	serial int64 // serial orders the entries of one instant.
	size   int32 // size is roughly the bytes that the entry keeps alive.
	// missingHops is the number of entries that proxies append to the logged X-Forwarded-For before a node gets it.
	missingHops int16
	hopsAssumed bool // hopsAssumed is true if neither the format nor the user has given that number.
	mayBeEnd    bool // mayBeEnd is true if at may be the end of the request, and not its arrival.
	proxied     bool // proxied is true if an unused X-Forwarded-For names another client.
	isPeer      bool // isPeer is true if address is the peer, and no entry is known to stand before it.
	needsHop    bool // needsHop is true if address is from a header to which Caddy or Traefik append their peer for forward auth.
}

// rawEntry is what a format finds in a line. The parser turns it into an entry.
type rawEntry struct {
	entry
	stamp     string
	took      time.Duration // took is the duration as logged.
	isArrival bool          // isArrival is true if stamp is the arrival, so that took is not subtracted.
	host      string
	forwarded string // forwarded is X-Forwarded-For, if address is only the peer.
	form      headerForm
	peer      string // peer is set only for Caddy and Traefik.
	hasHeader bool   // hasHeader is true if address is X-Forwarded-For, or the format does not show whether it is.
	verified  bool   // verified is true if the format has an account only after a right password.
	copies    int64  // copies is the number of requests that the line stands for.

	// hasTwoAddresses is true if the line begins with two addresses, and does not show which is the client.
	hasTwoAddresses     bool
	hasAmbiguousAccount bool // hasAmbiguousAccount is true if the line's user name may be an account, but does not count as one.
	// mayBeArrival is true if the line looks like Apache's, whose time is the arrival. --logged-time clears it.
	mayBeArrival    bool
	unitAssumed     bool // unitAssumed is true if neither the line nor the user has given the unit of took.
	unitUnknown     bool // unitUnknown is true if the line has a duration that cannot be subtracted, for lack of a unit.
	mayBeSubrequest bool // mayBeSubrequest is true if the line is from Cloudflare, and does not name the request's sender.
}

var (
	errFormat  = errors.New("not in a known format")
	errCut     = errors.New("the line ends too early")
	errRequest = errors.New("no HTTP method and path")
	errCR      = errors.New("a carriage return inside the line; end lines with LF or CRLF")
)

// These errors are for lines that are readable, but yield no entry.
var (
	errNoRequest = errors.New("a header, or a part of a line")
	errRepeated  = errors.New("an error message, a subrequest or a call to weir, not a client's request")
	errOutgoing  = errors.New("a call that the application beside a sidecar has sent")
	errFiltered  = errors.New("left out by a filter")
)

// parser reads the lines of one log. It detects the format of each, so a log may change its format.
type parser struct {
	Format
	json    *extractor
	schemas []schema[[]*field]
	filter  *filter // filter is nil without patterns.
	raw     rawEntry

	stamp string // stamp is the latest timestamp, which the next line often repeats.
	at    int64  // at is the time that stamp denotes, in Unix nanoseconds.

	outerStamp []byte   // outerStamp is the innermost timestamp among the wrappers of the line.
	parts      []byte   // parts collects a line that a container runtime has split.
	columns    []string // columns has the names from the latest #Fields.

	admitted map[string]bool // admitted has the user names that the server has admitted, which count as accounts from then on.

	isSidecar bool // isSidecar is true once a line has shown that the log is that of an Istio sidecar.
}

func newParser(f Format) *parser {
	p := &parser{Format: f, json: newExtractor(f.named())}
	p.bindSchemas()
	return p
}

// parse reads a line.
func (p *parser) parse(line []byte) (*entry, error) {
	r := &p.raw
	*r, p.outerStamp = rawEntry{copies: 1}, nil
	if err := p.read(r, line, maxWrappers); err != nil {
		return nil, err
	}
	var err error
	if r.at, err = p.arrival(r); err != nil {
		return nil, err
	}
	if present(r.method) == "" || r.target == "" || strings.ContainsFunc(r.method, notInMethod) {
		return nil, errRequest
	}
	if r.target[0] != '/' {
		r.splitURL()
	}
	if rest, ok := strings.CutPrefix(r.target, "/v1/forward-auth"); ok && (rest == "" || rest[0] == '?') {
		return nil, errRepeated // Traefik logs its own call to weir
	}
	if r.account != "" && !p.believesAccount(r) { // believesAccount also learns from lines that the filter leaves out.
		r.account = ""
	}
	if p.filter != nil {
		if err := p.filter.apply(r); err != nil {
			return nil, err
		}
	}
	r.chooseAddress(&p.Format)
	const overhead = 176
	r.size += int32(overhead + len(line))
	return new(r.entry), nil
}

// read removes up to the given number of wrappers from a line, and passes the rest to its format.
func (p *parser) read(r *rawEntry, line []byte, wrappers int) error {
	line = bytes.TrimLeft(line, " \t") // a part of a line may end with a space
	trimmed := bytes.TrimSpace(line)
	switch {
	case len(trimmed) == 0:
		return errNoRequest
	case wrappers < 0:
		return errFormat
	case trimmed[0] == '{':
		return p.readJSON(r, withoutHexEscapes(trimmed), wrappers)
	}
	if isRepetition(trimmed) {
		return p.readRepetition(r, trimmed, wrappers-1)
	}
	if inner, ok := p.cutPrefix(line); ok {
		return p.read(r, inner, wrappers-1)
	}
	if part, last, ok := cutCRI(line); ok {
		return p.readPart(r, part, last, wrappers-1)
	}
	text := string(trimmed)
	for _, format := range textFormats {
		if err := format(p, r, text); err != errFormat {
			if strings.Contains(text, "\r") {
				return errCR
			}
			return err
		}
	}
	if object, ok := trailingJSON(trimmed); ok {
		return p.readJSON(r, object, wrappers-1)
	}
	return p.whyNoColumns(text)
}

func notInMethod(c rune) bool {
	return (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') && c != '-' && c != '_'
}

// setRequest reads a request line, such as GET /a HTTP/1.1.
func (r *rawEntry) setRequest(request string) {
	r.method, r.target, _ = strings.Cut(request, " ")
	if i := strings.LastIndexByte(r.target, ' '); i >= 0 {
		r.target = strings.TrimSpace(r.target[:i]) // without the protocol
	}
}

// setStatus reads the status with which text begins, if any.
func (r *rawEntry) setStatus(text string) {
	if len(text) < 3 || len(text) > 3 && text[3] != ' ' {
		return
	}
	if status, err := strconv.Atoi(text[:3]); err == nil && status >= 100 {
		r.status = status
	}
}

// splitURL takes the scheme and the host out of a target that is an absolute URL.
func (r *rawEntry) splitURL() {
	if _, rest, ok := strings.Cut(r.target, "://"); ok {
		rest, _, _ = strings.Cut(rest, "?")
		host, path, _ := strings.Cut(rest, "/")
		r.host, r.target = cmp.Or(r.host, host), "/"+path
	}
}

// present returns "" for the placeholders of a missing value.
func present(value string) string {
	if value == "-" || value == `""` {
		return ""
	}
	return value
}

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
	at             int64 // Unix nanoseconds
	method, target string
	address        string // may be a list, as in X-Forwarded-For
	relayed        string // X-Forwarded-For as it arrived, which replaces address if the policy trusts several hops
	account        string
	duration       time.Duration // from the arrival to the end; 0 if the log does not show it
	status         int           // 0 if the log has none
	params         map[string]string
	costs          map[string]int64 // the unnamed cost is under ""

	source      *source
	line        int64
	serial      int64 // orders the entries of one instant
	size        int32 // roughly the bytes that it keeps alive
	missingHops int16 // entries that proxies append to the logged X-Forwarded-For before a node gets it
	hopsAssumed bool  // neither the format nor the user has given that number
	mayBeEnd    bool  // at may be the end of the request, not its arrival
	proxied     bool  // an unused X-Forwarded-For names another client
	isPeer      bool  // address is the peer, and no entry is known to stand before it
	needsHop    bool  // address is from a header to which Caddy or Traefik append their peer for forward auth
}

// rawEntry is what a format finds in a line. The parser turns it into an entry.
type rawEntry struct {
	entry
	stamp     string
	took      time.Duration // as logged
	isArrival bool          // stamp is the arrival, so took is not subtracted
	host      string
	forwarded string // X-Forwarded-For, if address is only the peer
	form      headerForm
	peer      string // only for Caddy and Traefik
	hasHeader bool   // address is X-Forwarded-For, or the format does not show whether it is
	verified  bool   // the format has an account only after a right password
	copies    int64  // requests that the line stands for

	hasTwoAddresses     bool // the line begins with two, and does not show which of them is the client
	hasAmbiguousAccount bool // the line has a name that may be an account, but does not count as one
	mayBeArrival        bool // the line looks like Apache's, whose time is the arrival; --logged-time settles that
	unitAssumed         bool // neither the line nor the user has given the unit of took
	unitUnknown         bool // the line has a duration that nobody can subtract
	mayBeSubrequest     bool // the line is from Cloudflare, and does not say who has sent the request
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
	filter  *filter // may be nil
	raw     rawEntry

	stamp string // the latest timestamp, which the next line often repeats
	at    int64  // its value

	outerStamp []byte   // the innermost timestamp among the wrappers of the line
	parts      []byte   // of a line that a container runtime has split
	columns    []string // from #Fields

	admitted map[string]bool // see believesAccount

	isSidecar bool // a line has shown that the log is that of an Istio sidecar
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
	if r.account != "" && !p.believesAccount(r) { // also learns from lines that the filter leaves out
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

// read removes at most so many wrappers from a line, and passes the rest to its format.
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

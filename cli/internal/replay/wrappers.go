package replay

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// A wrapper is what a tool puts around the lines of any format: a prefix, or a JSON object, the envelope.

const maxWrappers = 8 // maxWrappers bounds the wrappers around one line.

// prefixes cut one prefix off a line, whose first word and remainder they also get. Most lines pass all of
// them, so they test a byte or two before they try a pattern.
var prefixes = []func(p *parser, line, word, rest []byte) (inner []byte, ok bool){
	// A color.
	func(_ *parser, line, _, _ []byte) ([]byte, bool) { return cutIf(line[0] == '\x1b', color, line) },
	// Docker Compose and Swarm: web-1  | …
	func(_ *parser, _, _, rest []byte) ([]byte, bool) {
		return bytes.CutPrefix(bytes.TrimLeft(rest, " "), []byte("|"))
	},
	// kubectl logs --prefix: [pod/web-1/proxy] …
	func(_ *parser, _, word, rest []byte) ([]byte, bool) {
		return rest, bytes.HasPrefix(word, []byte("[pod/"))
	},
	// The option --timestamps of kubectl and Docker, the files of container runtimes, and rsyslog.
	func(p *parser, _, word, rest []byte) ([]byte, bool) {
		if !startsWithTimestamp(word) || len(rest) == 0 || bytes.IndexByte(word, '\t') >= 0 {
			return nil, false
		}
		p.outerStamp = word
		return rest, true
	},
	// The priority and the time of syslog.
	func(_ *parser, line, word, _ []byte) ([]byte, bool) {
		return cutIf(line[0] == '<' || len(word) == 3 && line[0] >= 'A', syslogStart, line)
	},
	// The host and the tag of syslog: lb1 haproxy[41]: …
	func(_ *parser, line, word, rest []byte) ([]byte, bool) {
		second, _, _ := bytes.Cut(rest, []byte(" "))
		return cutIf(bytes.HasSuffix(word, []byte(":")) || bytes.HasSuffix(second, []byte(":")), syslogTag, line)
	},
}

var (
	color       = regexp.MustCompile(`^\x1b\[[0-9;]*m`)
	syslogStart = regexp.MustCompile(`^(<\d+>1( \S+){5} (-|(\[[^\]]*\])+) |<\d+>|[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d\S* )`)
	syslogTag   = regexp.MustCompile(`^(\S+ )?[\w./-]+(\[\d+\])?: `)
)

func cutIf(likely bool, prefix *regexp.Regexp, line []byte) ([]byte, bool) {
	if !likely {
		return nil, false
	}
	n := len(prefix.Find(line))
	return line[n:], n > 0
}

func startsWithTimestamp[T string | []byte](text T) bool {
	return len(text) >= 20 && text[4] == '-' && text[10] == 'T' && text[13] == ':' && '0' <= text[0] && text[0] <= '9'
}

func (p *parser) cutPrefix(line []byte) ([]byte, bool) {
	word, rest, _ := bytes.Cut(line, []byte(" "))
	if len(word) < 20 && '0' <= line[0] && line[0] <= '9' && bytes.HasPrefix(rest, []byte("- ")) {
		return nil, false // the usual start of the combined format
	}
	for _, cut := range prefixes {
		if inner, ok := cut(p, line, word, rest); ok {
			return inner, true
		}
	}
	return nil, false
}

// cutCRI cuts off what follows the time in the files of containerd and CRI-O: the stream, and F for a
// full line or P for a part.
func cutCRI(line []byte) (part []byte, last, ok bool) {
	if len(line) < 8 || string(line[:7]) != "stdout " && string(line[:7]) != "stderr " || len(line) > 8 && line[8] != ' ' {
		return nil, false, false
	}
	return line[min(9, len(line)):], line[7] == 'F', line[7] == 'F' || line[7] == 'P'
}

// readPart collects the parts of a line, and reads it after the last one.
func (p *parser) readPart(r *rawEntry, part []byte, last bool, wrappers int) error {
	if last && len(p.parts) == 0 {
		return p.read(r, part, wrappers)
	}
	if len(p.parts) < maxLine {
		p.parts = append(p.parts, part...)
	}
	if !last {
		return errNoRequest
	}
	line := p.parts
	if p.parts = nil; len(line) >= maxLine {
		return errLong
	}
	r.size += int32(len(line))
	return p.read(r, line, wrappers)
}

// envelopes are the JSON fields that may hold a line, as a string or an object.
var envelopes = [...]string{
	"log",                        // Docker's json-file, Fluent Bit
	"textPayload", "jsonPayload", // Google Cloud
	"MESSAGE",             // journalctl -o json
	"_source",             // Elasticsearch
	"line",                // Loki's logcli
	"message", "@message", // CloudWatch, Vector, Filebeat
}

// dockerPart is the size at which Docker splits a line.
const dockerPart = 16 << 10

var errNoEnvelope = errors.New("no field holds a line")

func (p *parser) bindEnvelopes() {
	for _, name := range envelopes {
		p.json.field(name).whole = true
	}
	p.json.field("stream")
}

// readEnvelope reads the line inside the extracted object. The same fields also hold other things, such as
// a message for people or the offset in a file, so it takes the first with a request.
func (p *parser) readEnvelope(r *rawEntry, wrappers int) error {
	log := p.json.named["log"]
	if isText := log.value != "" && !log.isObject; isText && p.json.named["stream"].value != "" { // Docker
		last := len(log.value) < dockerPart || strings.HasSuffix(log.value, "\n")
		return p.readPart(r, []byte(log.value), last, wrappers)
	}
	var lines [len(envelopes)]string // The lines are copied first, because reading one overwrites the fields.
	for i, name := range envelopes {
		lines[i] = p.json.named[name].value
	}
	for _, line := range lines {
		if line == "" {
			continue
		}
		before, inner := *r, []byte(line)
		if err := p.read(r, inner, wrappers); belongsToLog(inner, err) {
			return err
		}
		*r = before
	}
	return errNoEnvelope
}

var anyMethod = regexp.MustCompile(`\b` + methods + `\b`)

// belongsToLog reports whether a text is a line of an access log, given the result of reading it.
// An unreadable one must have an HTTP method.
func belongsToLog(text []byte, err error) bool {
	switch err {
	case nil, errNoRequest, errRepeated, errOutgoing:
		return true
	case errFormat:
		return false
	}
	if missing, ok := err.(*missingFields); ok && missing.object != nil {
		text = missing.object
	}
	return anyMethod.Match(text)
}

var objectStart = regexp.MustCompile(`\{\s*"`)

// trailingJSON returns the object after an unknown prefix. In Caddy's console format, the prefix has two
// of its fields: time, level, logger and message are separated by tabs.
func trailingJSON(line []byte) ([]byte, bool) {
	if line[len(line)-1] != '}' {
		return nil, false
	}
	at := objectStart.FindIndex(line)
	if at == nil {
		return nil, false
	}
	start := at[0]
	if words := bytes.SplitN(line[:start], []byte("\t"), 6); len(words) == 5 {
		stamp, _ := jsontext.AppendQuote(nil, words[0]) // replaces invalid UTF-8
		logger, _ := jsontext.AppendQuote(nil, words[2])
		return fmt.Appendf(nil, `{"ts":%s,"logger":%s,%s`, stamp, logger, line[start+1:]), true
	}
	return line[start:], true
}

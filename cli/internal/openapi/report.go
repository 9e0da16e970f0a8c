package openapi

import (
	"fmt"
	"strconv"
	"strings"

	"weir/internal/english"
)

// Report says how well a policy fits an API.
type Report struct {
	operations  int
	unrouted    []string // unrouted has the operations without a route of their own.
	hasFallback bool
	neglected   []neglectedServer
	misses      []miss
	gaps        []string // gaps describes each part that was not examined, and why.
}

// miss is a route that matches no operation.
type miss struct {
	route    string
	nearest  string   // nearest is the most similar operation. It may be empty.
	prefixes []string // prefixes are the strip_prefixes with which the nearest operation would match, if any.
}

// Fits reports whether each route that could be examined matches an operation, and does so on all of its servers.
func (r *Report) Fits() bool { return len(r.misses) == 0 && len(r.neglected) == 0 }

// String returns the report for a terminal.
func (r *Report) String() string {
	var b strings.Builder
	fate := `fall to "*"`
	if !r.hasFallback {
		fate = `fall to nothing, as there is no "*"`
	}
	fmt.Fprintf(&b, "Operations that %s: %s of %s\n", fate, english.Number(int64(len(r.unrouted))), english.Number(int64(r.operations)))
	const examples = 10
	writeList(&b, r.unrouted[:min(len(r.unrouted), examples)])
	if more := len(r.unrouted) - examples; more > 0 {
		fmt.Fprintf(&b, "  and %s more\n", english.Number(int64(more)))
	}
	writeNeglected(&b, r.neglected)
	if len(r.gaps) > 0 {
		b.WriteString("Not examined:\n")
		writeList(&b, r.gaps)
	}
	fmt.Fprintf(&b, "Routes that match no operation: %s\n", english.Number(int64(len(r.misses))))
	var lines []string
	for _, m := range r.misses {
		line := m.route
		if m.nearest != "" {
			line += "; the nearest is " + m.nearest
		}
		if len(m.prefixes) > 0 { // the whole list, because it replaces the default
			line += ", so set strip_prefixes: [" + strings.Join(m.prefixes, ", ") + "]"
		} else if strings.HasPrefix(m.route, "OPTIONS ") {
			line = fmt.Sprintf("%s; documents seldom list OPTIONS, so check the path and give --ignore '%[1]s'", m.route)
		}
		lines = append(lines, line)
	}
	writeList(&b, lines)
	return b.String()
}

func writeNeglected(b *strings.Builder, servers []neglectedServer) {
	if len(servers) > 0 {
		b.WriteString("Operations that have their limit only on another server (--base-path chooses the servers):\n")
	}
	for _, s := range servers {
		line := "with the prefix " + s.base + ": " + s.first
		if s.base == "" {
			line = "without a prefix: " + s.first
		}
		if s.more > 0 {
			line += " and " + english.Number(int64(s.more)) + " more"
		}
		writeList(b, []string{line})
	}
}

// writeList indents lines, and quotes those that could command a terminal.
func writeList(b *strings.Builder, lines []string) {
	for _, line := range lines {
		if strings.ContainsFunc(line, func(c rune) bool { return !strconv.IsPrint(c) }) {
			line = strconv.Quote(line)
		}
		b.WriteString("  " + line + "\n")
	}
}

package node

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"
)

// throttled returns a logger that peers, callers and network failures cannot flood.
func throttled(log *slog.Logger) *slog.Logger {
	return slog.New(&throttle{Handler: log.Handler(), counts: new(lineCounts)})
}

// throttle is a handler that logs each distinct warning and error at most once a minute. Two lines are the same if they have the
// same message and subject. Messages are constants, and the subject is the attribute "node" or "bucket", or the host in "peer".
// Lines at level info are throttled only if they name a peer, because unauthenticated clients can cause those. The attribute
// "left_out" has the number of equal lines that were left out in the last earlier minute that had any throttled lines.
type throttle struct {
	slog.Handler
	counts *lineCounts
	about  subject // about is the subject that the attributes of WithAttrs name. A line's own attributes take precedence.
}

const (
	throttleFor = time.Minute
	maxLineKeys = 256 // distinct lines in a minute; beyond that, all further subjects count as one
)

// subject is the node, bucket or host that a line is about.
type subject struct {
	name string
	peer bool // peer is true if name is the host of a peer, which may be unauthenticated.
}

// lineKey identifies the lines that count as the same: name is the name of their subject.
type lineKey struct{ message, name string }

// lineCounts counts the lines of this minute, and of the last earlier minute that had any.
type lineCounts struct {
	mu    sync.Mutex // mu protects the other fields.
	since time.Time  // since is when the current minute began, by the times of the log's lines.
	// lines has the counts of the current minute. before has those of the last minute with any lines, which may be long ago.
	// Both include the lines that were left out.
	lines, before map[lineKey]int
}

// count counts a line. first is true if the line should be logged. leftOut is the number of equal lines that were left out in the
// minute of r.before, which may be long ago.
func (r *lineCounts) count(o lineKey, now time.Time) (leftOut int, first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.since) >= throttleFor {
		r.since, r.before, r.lines = now, r.lines, make(map[lineKey]int)
	}
	if r.lines[o] == 0 && len(r.lines) >= maxLineKeys {
		o.name = ""
	}
	r.lines[o]++
	return max(r.before[o]-1, 0), r.lines[o] == 1
}

// Handle implements slog.Handler.
func (t *throttle) Handle(ctx context.Context, r slog.Record) error {
	about := t.about
	r.Attrs(func(a slog.Attr) bool {
		about = about.or(a)
		return true
	})
	if r.Level >= slog.LevelWarn || r.Level == slog.LevelInfo && about.peer {
		leftOut, first := t.counts.count(lineKey{r.Message, about.name}, r.Time)
		if !first {
			return nil
		}
		if leftOut > 0 {
			r = r.Clone()
			r.AddAttrs(slog.Int("left_out", leftOut))
		}
	}
	return t.Handler.Handle(ctx, r)
}

// or returns the subject that the attribute names, or else s. It ignores a peer's port, which differs for each connection.
func (s subject) or(a slog.Attr) subject {
	switch a.Key {
	case "node", "bucket":
		return subject{name: a.Value.String()}
	case "peer":
		peer := a.Value.String()
		if host, _, err := net.SplitHostPort(peer); err == nil {
			peer = host
		}
		return subject{name: peer, peer: true}
	}
	return s
}

// WithAttrs implements slog.Handler.
func (t *throttle) WithAttrs(attrs []slog.Attr) slog.Handler {
	about := t.about
	for _, a := range attrs {
		about = about.or(a)
	}
	return &throttle{Handler: t.Handler.WithAttrs(attrs), counts: t.counts, about: about}
}

// WithGroup implements slog.Handler.
func (t *throttle) WithGroup(name string) slog.Handler {
	return &throttle{Handler: t.Handler.WithGroup(name), counts: t.counts, about: t.about}
}

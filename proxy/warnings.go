package proxy

import (
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// warnings logs each message at most once a minute, because visitors can cause these messages.
type warnings struct {
	to *slog.Logger

	mu       sync.Mutex
	loggedAt map[string]time.Time // loggedAt has when each message was last logged. mu protects it.
}

// log logs a warning, whose message must be a constant.
func (w *warnings) log(message string, attributes ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.loggedAt[message]) < time.Minute {
		return
	}
	if w.loggedAt == nil {
		w.loggedAt = make(map[string]time.Time)
	}
	w.loggedAt[message] = time.Now()
	w.to.Warn(message, attributes...)
}

// ErrorLog returns a writer for the lines that net/http logs by itself. It passes few on, because visitors can cause them.
func (p *Proxy) ErrorLog() io.Writer { return &p.warnings }

// Write implements [io.Writer].
func (w *warnings) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if strings.Contains(text, ": panic serving ") {
		w.log("a request has caused a panic; please report this", "error", text)
	} else {
		w.log("a connection has failed; check whether the error is that of a visitor or of the application", "error", text)
	}
	return len(line), nil
}

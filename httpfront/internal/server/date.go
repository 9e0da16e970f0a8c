package server

import (
	"bufio"
	"bytes"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

// dates caches a response header that contains only the date, and renews it each second. fasthttp's own date needs a goroutine
// that never ends, and its setters ignore the Date header. So the only way to set the date is to parse a header from text.
type dates struct{ current atomic.Pointer[datedHeader] }

type datedHeader struct {
	second int64
	header fasthttp.ResponseHeader
}

// set replaces the contents of h by the date.
func (d *dates) set(h *fasthttp.ResponseHeader, now time.Time) {
	dated := d.current.Load()
	if dated == nil || dated.second != now.Unix() {
		fresh := &datedHeader{second: now.Unix()}
		h.CopyTo(&fresh.header) // The copy includes settings of the server.
		// The status line has no reason phrase, because the phrase would stay when the status changes.
		text := now.UTC().AppendFormat([]byte("HTTP/1.1 200\r\nContent-Length: 0\r\nDate: "), http.TimeFormat)
		text = append(text, "\r\n\r\n"...)
		if err := fresh.header.Read(bufio.NewReader(bytes.NewReader(text))); err != nil {
			return // An answer without a date is better than no answer.
		}
		d.current.Store(fresh)
		dated = fresh
	}
	dated.header.CopyTo(h)
}

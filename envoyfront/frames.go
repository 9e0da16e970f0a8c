package envoyfront

import "golang.org/x/net/http2"

const frameHeaderSize = 9

// frameScanner follows the frames that a client sends, without keeping their content.
//
// The budget must count incomplete headers, but gRPC does not reveal how much of them it has buffered. The sizes of the HTTP/2
// frames do.
type frameScanner struct {
	preface    string                // preface is the part of the client's preface that has not arrived yet.
	isNotHTTP2 bool                  // isNotHTTP2 is true if the connection did not begin with the preface. Scan then ignores it.
	header     [frameHeaderSize]byte // header collects the header of the next frame.
	filled     int                   // filled is the number of bytes in header.
	skip       int                   // skip is the number of bytes before the next frame.

	pendingHeaderBytes int  // pendingHeaderBytes is the size of the header block that has begun but not ended, or 0.
	endsHeaders        bool // endsHeaders is true if the current frame is the last one of that block.
}

// newFrameScanner returns a scanner that expects a client's preface first.
func newFrameScanner() frameScanner { return frameScanner{preface: http2.ClientPreface} }

// PendingHeaderBytes returns the size of a header block that has begun but not ended, or 0.
func (s *frameScanner) PendingHeaderBytes() int { return s.pendingHeaderBytes }

// Scan consumes the next bytes of the connection.
func (s *frameScanner) Scan(p []byte) {
	n := min(len(p), len(s.preface))
	if s.isNotHTTP2 || string(p[:n]) != s.preface[:n] {
		s.isNotHTTP2 = true
		return
	}
	s.preface = s.preface[n:]
	for p = p[n:]; len(p) > 0; p = p[n:] {
		if s.skip > 0 {
			n = min(len(p), s.skip)
			s.skip -= n
		} else {
			n = copy(s.header[s.filled:], p)
			s.filled += n
		}
		if s.filled == frameHeaderSize {
			s.beginFrame()
		}
		if s.endsHeaders && s.skip == 0 {
			s.pendingHeaderBytes = 0
			s.endsHeaders = false
		}
	}
}

func (s *frameScanner) beginFrame() {
	length := int(s.header[0])<<16 | int(s.header[1])<<8 | int(s.header[2])
	s.skip = length
	s.filled = 0
	if kind := http2.FrameType(s.header[3]); kind == http2.FrameHeaders || kind == http2.FrameContinuation {
		s.pendingHeaderBytes += length
		s.endsHeaders = http2.Flags(s.header[4]).Has(http2.FlagHeadersEndHeaders)
	}
}

// Package frames follows the frames of an HTTP/2 connection without keeping them. Neither net/http nor gRPC reveals how
// much a connection has made it buffer, but the frames do.
package frames

import (
	"encoding/binary"

	"golang.org/x/net/http2"
)

const (
	headerSize    = 9
	incrementSize = 4
)

// Frame is the start of a frame.
type Frame struct {
	http2.FrameHeader
	Increment int // of a WINDOW_UPDATE
}

// Scanner follows one direction of a connection. The zero Scanner follows a server.
type Scanner struct {
	preface string // what is left of it
	isOther bool   // the connection began with something else
	start   [headerSize + incrementSize]byte
	filled  int // bytes in start
	skip    int // bytes before the next frame

	head     int  // see Head
	endsHead bool // the present frame is the last of its block
}

// OfClient returns a scanner that expects a client's preface first.
func OfClient() Scanner { return Scanner{preface: http2.ClientPreface} }

// IsOther reports whether the client speaks another protocol.
func (s *Scanner) IsOther() bool { return s.isOther }

// Head returns the bytes of a block of headers that has begun, but not ended.
func (s *Scanner) Head() int { return s.head }

// Scan takes the next bytes, and calls found with each frame that starts in them.
func (s *Scanner) Scan(p []byte, found func(Frame)) {
	n := min(len(p), len(s.preface))
	if s.isOther || string(p[:n]) != s.preface[:n] {
		s.isOther = true
		return
	}
	s.preface = s.preface[n:]
	for p = p[n:]; len(p) > 0; p = p[n:] {
		if s.skip > 0 {
			n = min(len(p), s.skip)
			s.skip -= n
		} else {
			n = copy(s.start[s.filled:s.startSize()], p)
			s.filled += n
		}
		if s.filled == s.startSize() {
			found(s.takeFrame())
		}
		if s.endsHead && s.skip == 0 {
			s.head = 0
			s.endsHead = false
		}
	}
}

// startSize returns how many bytes of the present frame the scanner needs.
func (s *Scanner) startSize() int {
	if s.filled < headerSize {
		return headerSize
	}
	if h := s.header(); h.Type == http2.FrameWindowUpdate && h.Length == incrementSize {
		return headerSize + incrementSize
	}
	return headerSize
}

func (s *Scanner) header() http2.FrameHeader {
	return http2.FrameHeader{
		Length:   binary.BigEndian.Uint32(s.start[:]) >> 8,
		Type:     http2.FrameType(s.start[3]),
		Flags:    http2.Flags(s.start[4]),
		StreamID: uint31(s.start[5:]),
	}
}

func (s *Scanner) takeFrame() Frame {
	f := Frame{FrameHeader: s.header()}
	if s.filled > headerSize {
		f.Increment = int(uint31(s.start[headerSize:]))
	}
	s.skip = headerSize + int(f.Length) - s.filled
	s.filled = 0
	if f.Type == http2.FrameHeaders || f.Type == http2.FrameContinuation {
		s.head += int(f.Length)
		s.endsHead = f.Flags.Has(http2.FlagHeadersEndHeaders)
	}
	return f
}

func uint31(b []byte) uint32 { return binary.BigEndian.Uint32(b) &^ (1 << 31) }

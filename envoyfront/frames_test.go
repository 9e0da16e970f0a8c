package envoyfront

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/net/http2"
)

func TestScannerFindsHeadsInPiecesOfAnySize(t *testing.T) {
	sent := bytes.NewBufferString(http2.ClientPreface)
	f := http2.NewFramer(sent, nil)
	f.WriteSettings()
	f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: make([]byte, 30)})
	f.WriteContinuation(1, true, make([]byte, 5))
	f.WriteWindowUpdate(0, 70_000)
	f.WriteData(1, true, make([]byte, 300))
	f.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: make([]byte, 20)})
	f.WriteContinuation(3, true, make([]byte, 7))
	allButOne := sent.Next(sent.Len() - 1)
	for size := 1; size <= len(allButOne); size++ {
		s := newFrameScanner()
		for piece := range slices.Chunk(allButOne, size) {
			s.Scan(piece)
		}
		unfinished := s.PendingHeaderBytes()
		s.Scan(sent.Bytes())
		if unfinished != 27 || s.PendingHeaderBytes() != 0 {
			t.Fatalf("in pieces of %d: the head has %d bytes and then %d, want 27 and 0", size, unfinished, s.PendingHeaderBytes())
		}
	}
}

func TestScannerIgnoresOtherProtocols(t *testing.T) {
	s := newFrameScanner()
	for _, piece := range []string{"P", "OST / HTTP/1.1\r\n", http2.ClientPreface[1:], "\x00\x00\x05\x01\x00\x00\x00\x00\x01"} {
		s.Scan([]byte(piece))
	}
	if s.PendingHeaderBytes() != 0 {
		t.Error("it takes HTTP/1.1 for HTTP/2")
	}
}

func FuzzScannerIsIndependentOfPieces(f *testing.F) {
	f.Add([]byte("\x00\x00\x04\x08\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x01\x01\x00\x00\x00\x00\x01x"))
	f.Fuzz(func(t *testing.T, data []byte) {
		scan := func(size int) string {
			var s frameScanner
			for piece := range slices.Chunk(data, size) {
				s.Scan(piece)
			}
			return fmt.Sprintf("%#v", s)
		}
		if whole, single := scan(len(data)+1), scan(1); whole != single {
			t.Errorf("whole: %s\nbyte by byte: %s", whole, single)
		}
	})
}

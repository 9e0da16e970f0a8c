package frames

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"golang.org/x/net/http2"
)

func TestScannerFindsFramesInPiecesOfAnySize(t *testing.T) {
	sent := bytes.NewBufferString(http2.ClientPreface)
	f := http2.NewFramer(sent, nil)
	f.WriteSettings()
	f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: make([]byte, 30)})
	f.WriteContinuation(1, true, make([]byte, 5))
	f.WriteWindowUpdate(0, 70_000)
	f.WriteData(1, true, make([]byte, 300))
	f.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: make([]byte, 20)})
	f.WriteContinuation(3, true, make([]byte, 7))
	const want = "SETTINGS 0 0 0, HEADERS 1 30 0, CONTINUATION 1 5 0, WINDOW_UPDATE 0 4 70000, DATA 1 300 0, " +
		"HEADERS 3 20 0, CONTINUATION 3 7 0, heads 27 0"
	allButOne := sent.Next(sent.Len() - 1)
	for size := 1; size <= len(allButOne); size++ {
		s := OfClient()
		var got string
		found := func(f Frame) { got += fmt.Sprint(f.Type, " ", f.StreamID, f.Length, f.Increment, ", ") }
		for piece := range slices.Chunk(allButOne, size) {
			s.Scan(piece, found)
		}
		unfinished := s.Head()
		s.Scan(sent.Bytes(), found)
		got += fmt.Sprint("heads ", unfinished, s.Head())
		if got != want || s.IsOther() {
			t.Fatalf("in pieces of %d:\n got %s\nwant %s", size, got, want)
		}
	}
}

func TestScannerIgnoresOtherProtocols(t *testing.T) {
	s := OfClient()
	for _, piece := range []string{"P", "OST / HTTP/1.1\r\n", http2.ClientPreface[1:], "\x00\x00\x00\x04\x00\x00\x00\x00\x00"} {
		s.Scan([]byte(piece), func(f Frame) { t.Errorf("found %v", f) })
	}
	if !s.IsOther() {
		t.Error("it takes HTTP/1.1 for HTTP/2")
	}
}

func FuzzScannerIsIndependentOfPieces(f *testing.F) {
	f.Add([]byte("\x00\x00\x04\x08\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x01\x01\x00\x00\x00\x00\x01x"))
	f.Fuzz(func(t *testing.T, data []byte) {
		scan := func(size int) string {
			var s Scanner
			var all []Frame
			for piece := range slices.Chunk(data, size) {
				s.Scan(piece, func(f Frame) { all = append(all, f) })
			}
			return fmt.Sprintf("%#v %d", all, s.Head())
		}
		if whole, single := scan(len(data)+1), scan(1); whole != single {
			t.Errorf("whole: %s\nbyte by byte: %s", whole, single)
		}
	})
}

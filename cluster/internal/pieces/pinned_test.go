package pieces

import (
	"context"
	"testing"

	"weir/tests/kit/pin"
)

func TestPiecesNeverChange(t *testing.T) {
	s := Server{MaxText: 3, Handle: func(_ context.Context, text []byte) ([]byte, error) { return append(text, 'd'), nil }}
	const id, size = "\x00\x00\x00\x00\x00\x00\x00\x07", "\x00\x00\x00\x00\x00\x00\x00\x03"
	for _, c := range []struct{ offsetAndPiece, want string }{
		{"\x00\x00\x00\x00\x00\x00\x00\x00" + "ab", ""},
		{"\x00\x00\x00\x00\x00\x00\x00\x02" + "c", "\x00\x00\x00\x00\x00\x00\x00\x04" + "abcd"},
	} {
		answer, err := s.Answer(t.Context(), id+size+c.offsetAndPiece)
		if err != nil {
			t.Fatal(err)
		}
		pin.Equal(t, "the answer", answer, c.want)
	}
}

package proxy

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestCopyHasALargeBufferOnlyWhileItsReadsAreFull(t *testing.T) {
	message := strings.Repeat("0123456789", 5000)
	from := strings.NewReader(message)
	var sizes []int
	var to bytes.Buffer
	written, err := copySparingly(&to, readerFunc(func(p []byte) (int, error) {
		sizes = append(sizes, len(p)>>10)
		return from.Read(p)
	}))
	must(t, err)
	same(t, "written", written, 50_000)
	same(t, "the copy", to.String() == message, true)
	same(t, "KiB of each read", fmt.Sprint(sizes), "[4 32 32 4]")
}

func TestCopyEndsAtTheFirstError(t *testing.T) {
	from := io.MultiReader(bytes.NewReader(make([]byte, smallBuffer)), iotest.ErrReader(io.ErrUnexpectedEOF))
	written, err := copySparingly(io.Discard, iotest.DataErrReader(from))
	same(t, "a broken source", fmt.Sprint(written, err), "4096 unexpected EOF")
	r, w := io.Pipe()
	r.Close()
	written, err = copySparingly(w, zeros{})
	same(t, "a closed destination", fmt.Sprint(written, err), "0 io: read/write on closed pipe")
}

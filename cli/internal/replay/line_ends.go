package replay

import (
	"bufio"
	"bytes"
	"io"
)

// hasCRLineEnds reports whether only CR separates the first lines of a log. In other logs, a CR belongs to its line.
func hasCRLineEnds(r *bufio.Reader) bool {
	start, _ := r.Peek(maxLine) // If this fails, so does the next read.
	start = bytes.TrimRight(start, "\r\n")
	return bytes.ContainsRune(start, '\r') && !bytes.ContainsRune(start, '\n')
}

// crReader replaces each CR by LF.
type crReader struct{ from io.Reader }

func (r crReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	for i, b := range p[:n] {
		if b == '\r' {
			p[i] = '\n'
		}
	}
	return n, err
}

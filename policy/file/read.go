package file

import (
	"fmt"
	"io"
	"os"
)

// Read returns the source for [Parse]. It refuses a file of more than [MaxSource] bytes without
// reading the rest.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	source, err := io.ReadAll(io.LimitReader(f, MaxSource+1))
	if len(source) > MaxSource {
		return nil, Errors{{path, 1, fmt.Sprintf("the file is too large; write at most %d bytes", MaxSource)}}
	}
	return source, err
}

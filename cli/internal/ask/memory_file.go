package ask

import "io"

// holdInMemory reads a backup into memory. It stops at the first damage, so a wrong file cannot fill the memory.
func holdInMemory(from io.Reader) (*io.SectionReader, error) {
	var file memoryFile
	if err := verifyBackup(io.TeeReader(from, &file)); err != nil {
		return nil, err
	}
	return io.NewSectionReader(&file, 0, file.size), nil
}

const blockSize = 1 << 20

// memoryFile holds bytes in blocks. A single slice would need twice the memory while it grows.
type memoryFile struct {
	blocks []*[blockSize]byte
	size   int64
}

// Write implements io.Writer.
func (f *memoryFile) Write(b []byte) (n int, err error) {
	for n < len(b) {
		if f.size%blockSize == 0 {
			f.blocks = append(f.blocks, new([blockSize]byte))
		}
		copied := copy(f.blockFrom(f.size), b[n:])
		f.size += int64(copied)
		n += copied
	}
	return n, nil
}

// ReadAt implements io.ReaderAt for a SectionReader, which never reads beyond the size.
func (f *memoryFile) ReadAt(b []byte, offset int64) (n int, err error) {
	for n < len(b) {
		n += copy(b[n:], f.blockFrom(offset+int64(n)))
	}
	return n, nil
}

// blockFrom returns the bytes from an offset to the end of its block.
func (f *memoryFile) blockFrom(offset int64) []byte {
	return f.blocks[offset/blockSize][offset%blockSize:]
}

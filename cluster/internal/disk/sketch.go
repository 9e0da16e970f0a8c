package disk

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"sync"

	"weir/cluster/snapshot"
	"weir/internal/storage/atomicfile"
	"weir/internal/storage/statefiles"
	"weir/shard"
)

// sketchHead is the beginning of FILE.estimates, the file with the node's sketch of approximate counts. It is followed by what
// [shard.Sketch.Encode] writes, and by the CRC-32 of both. All integers are big-endian.
type sketchHead struct {
	Magic [8]byte // Magic identifies the file's format. Its last byte is the version.
	// HashKey is the digest of the key that hashes the counts' keys. A node with another key ignores the file.
	HashKey uint64
	// At is when the file was saved. A loading node converts the sketch's instants from that moment to its own clock.
	At snapshot.Clock
}

var sketchMagic = [8]byte([]byte("weirest1"))

var errBadSketch = errors.New("the file is damaged, or has another format")

func sketchOf(path string) string { return statefiles.Beside(path).Sketch }

// savedSketch is what a disk knows about FILE.estimates, the file with the node's approximate counts. The file is written only if
// they have changed.
type savedSketch struct {
	mu    sync.Mutex // mu is held while writing the file. It protects the fields below, except in LoadSketch.
	bytes int64      // bytes is the size of the sketch in the file. Another size reveals a change without new units, as after a sweep.
	// isStale is true if the last write has failed, or the file could not be loaded. The next save then replaces the file, even
	// without a change.
	isStale bool
}

// SaveSketch writes the sketch if it has changed. If the sketch is empty, SaveSketch removes its file.
func (d *Disk) SaveSketch(path string, sketch shard.Sketch) (err error) {
	saved := &d.sketch
	saved.mu.Lock()
	defer saved.mu.Unlock()
	changed, bytes := sketch.TakeChanged(), sketch.Bytes()
	if !changed && !saved.isStale && bytes == saved.bytes {
		return nil
	}
	if bytes > 0 {
		_, err = atomicfile.Replace(sketchOf(path), func(f *os.File) error { return d.writeSketch(f, sketch) })
	} else if err = os.Remove(sketchOf(path)); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	saved.bytes, saved.isStale = bytes, err != nil
	return err
}

func (d *Disk) writeSketch(f *os.File, sketch shard.Sketch) error {
	sum := crc32.NewIEEE()
	w := bufio.NewWriter(io.MultiWriter(f, sum))
	head := sketchHead{sketchMagic, d.local.Origin.HashKey, d.local.SavingClock()}
	if err := binary.Write(w, binary.BigEndian, head); err != nil {
		return err
	}
	if err := errors.Join(sketch.Encode(w), w.Flush()); err != nil {
		return err
	}
	return binary.Write(f, binary.BigEndian, sum.Sum32())
}

// LoadSketch loads the sketch, if there is one under this node's hash key. Call it before the cluster opens. After an error
// nothing is loaded, and the next save replaces the file.
func (d *Disk) LoadSketch(path string, sketch shard.Sketch) error {
	f, err := os.Open(sketchOf(path))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	d.sketch.isStale = true
	if err != nil {
		return err
	}
	defer f.Close()
	content, err := checkedContent(f)
	if err != nil {
		return err
	}
	var head sketchHead
	if binary.Read(content, binary.BigEndian, &head) != nil || head.Magic != sketchMagic {
		return errBadSketch
	}
	if head.HashKey != d.local.Origin.HashKey {
		return nil
	}
	_, shift := d.local.LoadingClock().Since(head.At)
	if err := sketch.Decode(content, content.Size()-int64(binary.Size(head)), shift); err != nil {
		return err
	}
	d.sketch.bytes, d.sketch.isStale = sketch.Bytes(), false
	return nil
}

// checkedContent verifies the checksum at the end of a file, and returns the content before it.
func checkedContent(f *os.File) (*io.SectionReader, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	size, sum := info.Size()-crc32.Size, crc32.NewIEEE()
	if _, err := io.CopyN(sum, f, size); err != nil {
		return nil, err
	}
	var want uint32
	if binary.Read(f, binary.BigEndian, &want) != nil || want != sum.Sum32() {
		return nil, errBadSketch
	}
	return io.NewSectionReader(f, 0, size), nil
}

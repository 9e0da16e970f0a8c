package backupfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"weir/internal/storage/changelog"
)

func sample(t testing.TB) []byte {
	var file bytes.Buffer
	w := NewWriter(&file, Head{ID: "ID", Created: time.Unix(1e9, 0).UTC(), Policy: "p", RingFormat: 1, Partitions: 2, HashKey: 1 << 63})
	err := errors.Join(
		w.Write(TextFrame, []byte("text")),
		w.Write(RecordsFrame, nil),
		w.Write(PartitionFrame, []byte("one")),
		w.Write(PartitionFrame, []byte("two")),
		w.Close(End{Contents: []Content{{"buckets", 7}}, Incomplete: []string{"why"}}),
	)
	if err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestReaderReturnsWhatWasWritten(t *testing.T) {
	r, err := NewReader(bytes.NewReader(sample(t)))
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(r.Head)
	for {
		kind, content, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		got += fmt.Sprintf(" %d:%s", kind, content)
	}
	const want = "{ID 2001-09-09 01:46:40 +0000 UTC p 1 2 9223372036854775808} 2:text 3: 4:one 4:two {[{buckets 7}] [why] []}"
	if got += fmt.Sprint(" ", r.End); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestEveryDamageIsRefused(t *testing.T) {
	file := sample(t)
	one := changelog.AppendFrame(nil, PartitionFrame, []byte("one"))
	damaged := map[string][]byte{
		"a lost frame":     bytes.Replace(file, one, nil, 1),
		"a repeated frame": bytes.Replace(file, one, slices.Concat(one, one), 1),
		"a further byte":   append(slices.Clone(file), 0),
	}
	for i := range file {
		flipped := slices.Clone(file)
		flipped[i] ^= 1 << (i % 8)
		damaged[fmt.Sprint("a bit in byte ", i)], damaged[fmt.Sprint("only ", i, " bytes")] = flipped, file[:i]
	}
	for what, file := range damaged {
		_, _, err := Verify(bytes.NewReader(file), nil)
		if _, refused := errors.AsType[FileError](err); !refused {
			t.Errorf("%s: error %v", what, err)
		}
	}
}

func TestOtherFilesAreToldApart(t *testing.T) {
	for file, want := range map[string]string{
		"":                   "this is not a file of weir backup",
		"weirsnap and so on": "this is not a file of weir backup",
		"weir backup 2\n":    "the backup has a version that this release cannot read",
		"weir backup 1\n":    "the backup is damaged: its end is missing",
	} {
		if _, err := NewReader(bytes.NewReader([]byte(file))); fmt.Sprint(err) != want {
			t.Errorf("%q: %v, want %s", file, err, want)
		}
	}
}

func FuzzVerify(f *testing.F) {
	f.Add(sample(f))
	f.Fuzz(func(t *testing.T, file []byte) {
		_, _, err := Verify(bytes.NewReader(file), nil)
		if _, refused := errors.AsType[FileError](err); err != nil && !refused {
			t.Errorf("error %v", err)
		}
	})
}

package backup

import (
	"slices"
	"time"
)

// Report is the result of a restore, or of the check before it.
type Report struct {
	ID         string    `json:"id"` // of the backup
	Created    time.Time `json:"created"`
	Restored   bool      `json:"restored"` // false: the backup was only checked
	Contents   []Outcome `json:"contents"`
	Incomplete []string  `json:"incomplete"` // the causes
	Warnings   []string  `json:"warnings"`
}

// Outcome counts what a restore does with the things of one kind. It skips all but the merged ones.
type Outcome struct {
	Kind    string `json:"kind"`
	Merged  int    `json:"merged"`
	Present int    `json:"present"` // the cluster has them already
	Newer   int    `json:"newer"`   // the cluster has changed or removed them since
	Expired int    `json:"expired"`
}

// Of returns the outcome of a kind, which it adds if necessary. The pointer is valid until the next call.
func (r *Report) Of(kind string) *Outcome {
	i := slices.IndexFunc(r.Contents, func(o Outcome) bool { return o.Kind == kind })
	if i < 0 {
		i = len(r.Contents)
		r.Contents = append(r.Contents, Outcome{Kind: kind})
	}
	return &r.Contents[i]
}

// AddWarning adds a warning.
func (r *Report) AddWarning(text string) { r.Warnings = append(r.Warnings, text) }

// Conflict says why a cluster refuses a backup that is intact.
type Conflict string

func (c Conflict) Error() string { return string(c) }

// Progress is told that a backup or a restore goes on. It is no function, so that a [Target] stays comparable.
type Progress interface{ Advance() }

// Source is what the layers above the cluster add to a backup.
type Source struct {
	Policy string // its hash
	Note   string // calendars and former windows, as in a snapshot

	// Incomplete returns why counts may be too low. It is called before and after the partitions are read.
	Incomplete func() []string

	Progress Progress // advances after each attempt to read a partition; may be nil
}

// Target is what the layers above the cluster add to a restore.
type Target struct {
	// Confirm is the ID of the backup that a check has accepted. If it is empty, the restore is that check, and
	// changes nothing.
	Confirm string
	Policy  string // its hash

	Progress Progress // advances after each frame; may be nil
}

// The subjects of the queries by which a restore reaches the limiter of a member.
const (
	// SubjectCheckNote has the [Source].Note. The answer is the warnings, one on each line.
	SubjectCheckNote = "restore.check-note"
	// SubjectMergeNote has the note, too. The answer is the member's own note after the merge.
	SubjectMergeNote = "restore.merge-note"
	// SubjectNewRecords has a chunk of records that the cluster has just merged, before the counts that they name.
	// Only the restoring node's own limiter gets it. The answer is a [Joined] as JSON.
	SubjectNewRecords = "restore.new-records"
)

// Joined says which of the cluster's own counts have not joined those of restored names.
type Joined struct {
	Apart      int      `json:"apart"`      // counters for which the cluster keeps its own period
	Unfinished []string `json:"unfinished"` // a sentence for each move that has failed
}

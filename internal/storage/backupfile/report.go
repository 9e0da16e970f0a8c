package backupfile

import (
	"slices"
	"time"
)

// Report is the result of a restore, or of the check before it.
type Report struct {
	ID         string    `json:"id"` // ID identifies the backup.
	Created    time.Time `json:"created"`
	Restored   bool      `json:"restored"` // Restored is false if the backup was only checked.
	Contents   []Outcome `json:"contents"`
	Incomplete []string  `json:"incomplete"` // Incomplete has the reasons why the result is incomplete, if it is.
	Warnings   []string  `json:"warnings"`
}

// Outcome counts what a restore does with the things of one kind. Only the merged things change the cluster.
type Outcome struct {
	Kind    string `json:"kind"`
	Merged  int    `json:"merged"`
	Present int    `json:"present"` // Present counts the things that the cluster has already.
	Newer   int    `json:"newer"`   // Newer counts the things that the cluster has changed or removed since the backup.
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

// Progress is notified while a backup or a restore advances. It is an interface and no function, so that a [Target] stays
// comparable.
type Progress interface{ Advance() }

// Source is what the layers above the cluster add to a backup.
type Source struct {
	Policy string // Policy is the hash of the policy.
	Note   string // Note has calendars and former windows, as in a snapshot.

	// Incomplete returns why counts may be too low. It is called before and after the partitions are read.
	Incomplete func() []string

	Progress Progress // Progress advances while members are asked, and after each attempt to read a partition. It may be nil.
}

// Target is what the layers above the cluster add to a restore.
type Target struct {
	// Confirm is the ID of the backup that a check has accepted. If it is empty, the restore is that check, and
	// changes nothing.
	Confirm string
	Policy  string // Policy is the hash of the policy.

	Progress Progress // Progress advances after each frame. It may be nil.
}

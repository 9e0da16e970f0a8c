package node

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"weir/internal/storage/atomicfile"
	"weir/internal/webhook"
)

// savedNotices is the content of FILE.notices, in JSON. A node writes that file when it stops with notices that neither the
// receiver nor another node has accepted. After the next start, the file stays until the queue is empty. So a crash in that time
// may repeat a notice, but loses none.
type savedNotices struct {
	Version int               `json:"version"`
	Notices []webhook.Pending `json:"notices"`
}

const noticesVersion = 1

// loadNotices queues the notices that the last stop has saved.
func (s *storage) loadNotices() {
	content, err := os.ReadFile(s.paths.Notices)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if s.webhook == nil {
		s.log.Warn("this node has saved notices, but no receiver for them", "file", s.paths.Notices,
			"hint", "set --webhook again, or delete the file")
		return
	}
	if err == nil {
		err = s.queueNotices(content)
	}
	if err != nil {
		_ = os.Rename(s.paths.Notices, s.paths.DamagedNotices) // Otherwise the next stop would replace the damaged file.
		s.webhook.Drop("all saved ones", fmt.Sprintf("cannot load the notices in %s: %s", s.paths.DamagedNotices, causeOf(err, s.paths.Notices)))
		return
	}
	s.hasLoadedNotices.Store(true)
}

func (s *storage) queueNotices(content []byte) error {
	var saved savedNotices
	if json.Unmarshal(content, &saved) != nil || saved.Version != noticesVersion {
		return errors.New("the file is damaged, or has another format")
	}
	s.log.Info("notices loaded", "file", s.paths.Notices, "notices", len(saved.Notices))
	return s.webhook.Adopt(saved.Notices)
}

// removeSentNotices removes the file once none of its notices is queued any more. If that fails, the next call tries again.
func (s *storage) removeSentNotices() {
	if s.hasLoadedNotices.Load() && s.webhook.Stats().Queued == 0 {
		s.hasLoadedNotices.Store(removeIfExists(s.paths.Notices) != nil)
	}
}

// saveNotices replaces the file with the notices that a stopping node could not deliver.
func (s *storage) saveNotices(notices []webhook.Pending, within time.Duration) error {
	wasLoaded := s.hasLoadedNotices.Swap(false)
	if len(notices) == 0 && !wasLoaded {
		return nil
	}
	return s.writeLast(within, func() error {
		if len(notices) == 0 {
			return removeIfExists(s.paths.Notices)
		}
		_, err := atomicfile.Replace(s.paths.Notices, func(f *os.File) error {
			return json.MarshalWrite(f, savedNotices{noticesVersion, notices})
		})
		return err
	})
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

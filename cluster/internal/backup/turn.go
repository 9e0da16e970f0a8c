package backup

import (
	"context"
	"fmt"
	"time"

	"weir/cluster/internal/membership"
	"weir/internal/query"
	"weir/internal/storage/backupfile"
)

// restoringQuery asks a member whether it runs a restore. The answer is isRestoring, or empty.
//
// Only one restore may run at a time, because two could both move a count, see [Limiter.JoinCounters]. A node first notes its own
// restore, and then asks the others. So at least one of two nodes sees the other, and a crash leaves no lock behind.
var restoringQuery = query.New("restore.running", query.Text, query.Text)

const (
	isRestoring = "yes"

	// yieldPatience is how long a node waits for another node to give up a restore that may have begun at the same moment.
	yieldPatience = time.Second
)

// Restoring reports whether this node runs a restore.
func (s *Service) Restoring() bool { return s.restoring.Load() }

func (s *Service) answerRestoring(context.Context, string) (string, error) {
	if s.restoring.Load() {
		return isRestoring, nil
	}
	return "", nil
}

// takeTurn claims the right to restore, or returns an error if another restore runs. After success, the caller must call endTurn.
func (s *Service) takeTurn(ctx context.Context) error {
	if s.restoring.Swap(true) {
		return anotherRestore(s.local.Self.Name)
	}
	for _, p := range membership.Living(s.members) {
		if !p.Greeted() {
			continue
		}
		if err := s.checkIdle(ctx, p); err != nil {
			s.endTurn()
			return err
		}
	}
	return nil
}

func (s *Service) endTurn() { s.restoring.Store(false) }

// checkIdle returns an error if the peer runs a restore. Of two nodes that begin together, the first by name goes on.
func (s *Service) checkIdle(ctx context.Context, p membership.Peer) error {
	name := p.Node().Name
	deadline := time.Now().Add(yieldPatience)
	for {
		answer, err := restoringQuery.Ask(ctx, membership.Patiently(p), "")
		switch {
		case err != nil && p.Silent(): // A restore works without a dead node.
			return nil
		case err != nil:
			return fmt.Errorf("cannot ask node %q whether it runs another restore: %w", name, err)
		case answer != isRestoring:
			return nil
		case name < s.local.Self.Name, time.Now().After(deadline):
			return anotherRestore(name)
		}
		if err := s.pause(ctx); err != nil {
			return err
		}
	}
}

func anotherRestore(member string) error {
	return backupfile.Conflict(fmt.Sprintf("node %q is running another restore; wait until that has ended", member))
}

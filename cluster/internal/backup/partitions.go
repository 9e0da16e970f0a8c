package backup

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/cluster/internal/membership"
	"weir/cluster/internal/merge"
	"weir/cluster/internal/pieces"
	"weir/cluster/snapshot"
	"weir/internal/query"
	"weir/ring"
	"weir/rpc"
)

// partitionQuery carries the messages of package pieces.
var partitionQuery = query.New("archive", query.Text, query.Text)

// A query about a partition is one of these bytes and a partition. An empty answer means that the member does not
// hold the partition.
const (
	opRead        = 'r' // opRead asks for the partition's frame in a backup file.
	opReadReplica = 'c' // opReadReplica is opRead, but the replica may answer too.
	opCompare     = '?' // opCompare is followed by a frame, and the answer is a merge.Overlap.
	opMerge       = 'm' // opMerge is opCompare, but the holder also merges the frame.
)

const (
	queryHead = 5 // queryHead is the number of bytes before the frame.

	// holderPatience is how long a backup or a restore waits for a partition to get a holder.
	holderPatience = 10 * time.Second
	askHolderEvery = 100 * time.Millisecond
)

// askHolder sends a query about a partition to this node, the owner and then the other members, until one of them answers as the
// holder. If none does, it returns nil. It also returns an error if a member has rejected the query, because asking again would
// not help then.
func (s *Service) askHolder(ctx context.Context, op byte, partition uint32, frame []byte) ([]byte, error) {
	question := append(binary.BigEndian.AppendUint32([]byte{op}, partition), frame...)
	answer, err := s.answerPartition(ctx, question)
	if len(answer) > 0 {
		return answer, nil
	}
	var rejection error
	note := func(member string, err error) {
		if reason, ok := rejected(err); ok {
			rejection = fmt.Errorf("node %q rejects the request: %s", member, reason)
		}
	}
	note(s.local.Self.Name, err)
	peers := membership.Living(s.members)
	owner := s.node.Owner(partition)
	if at := slices.IndexFunc(peers, func(p membership.Peer) bool { return p.Node().Name == owner }); at > 0 {
		peers[0], peers[at] = peers[at], peers[0]
	}
	for _, p := range peers {
		if !p.Greeted() || p.Silent() {
			continue
		}
		// A piece must not be repeated, so membership.Patiently would not do.
		once := func(ctx context.Context, subject, piece string) (string, error) {
			return p.QueryWithin(ctx, membership.Patience, subject, piece)
		}
		ask := func(piece string) (string, error) { return partitionQuery.Ask(ctx, once, piece) }
		answer, err := pieces.Ask(ask, question) // Package rpc counts errors.
		if len(answer) > 0 {
			return answer, nil
		}
		note(p.Node().Name, err)
	}
	return nil, rejection
}

// rejected returns a member's reason if err says that it has rejected a query.
func rejected(err error) (reason string, ok bool) {
	failure, ok := errors.AsType[*rpc.Error](err)
	if !ok || failure.Code != rpc.CodeInvalid {
		return "", false
	}
	return failure.Text, true
}

// answerPartition answers a query about a partition. The answer is nil if this node does not hold the partition.
func (s *Service) answerPartition(ctx context.Context, question []byte) ([]byte, error) {
	if len(question) < queryHead || binary.BigEndian.Uint32(question[1:]) >= ring.Partitions {
		return nil, errQuery
	}
	switch op, partition := question[0], binary.BigEndian.Uint32(question[1:]); op {
	case opRead, opReadReplica:
		return s.frameOf(partition, op == opReadReplica), nil
	case opCompare, opMerge:
		if !s.node.Holds(partition) { // Checking first saves decoding the frame.
			return nil, nil
		}
		delta, err := decodePartition(question[queryHead:], s.local.LoadingClock())
		if err != nil {
			return nil, &rpc.Error{Code: rpc.CodeInvalid, Text: "cannot decode the partition: " + err.Error()}
		}
		if delta.Partition != partition {
			break
		}
		if overlap := s.node.RestoreBackup(ctx, &delta, op == opMerge); overlap != 0 {
			return []byte{byte(overlap)}, nil
		}
		return nil, nil
	}
	return nil, errQuery
}

var errQuery = &rpc.Error{Code: rpc.CodeInvalid, Text: "malformed query about a backup"}

// frameOf returns the partition's frame for a backup file, or nil if this node cannot supply it.
func (s *Service) frameOf(partition uint32, orReplica bool) []byte {
	lineage, ok := s.node.Backup(partition, orReplica)
	if !ok {
		return nil
	}
	delta := merge.Delta{Partition: partition, Revises: true, Lineage: lineage}
	return delta.Append(clockBytes(s.local.SavingClock()))
}

func clockBytes(clock snapshot.Clock) []byte {
	b, _ := binary.Append(nil, binary.BigEndian, clock) // A value of a fixed size causes no error.
	return b
}

// cutClock returns the clock with which a frame begins, and the rest.
func cutClock(frame []byte) (clock snapshot.Clock, rest []byte, ok bool) {
	n, err := binary.Decode(frame, binary.BigEndian, &clock)
	return clock, frame[n:], err == nil
}

// decodePartition decodes the frame of a partition, and converts it to this node's clock.
func decodePartition(frame []byte, now snapshot.Clock) (merge.Delta, error) {
	saved, rest, ok := cutClock(frame)
	_, shift := now.Since(saved)
	records, err := merge.DecodeDeltas(rest, shift)
	if !ok || err != nil || len(records) != 1 {
		return merge.Delta{}, cmp.Or(err, merge.ErrInvalid)
	}
	delta := records[0]
	if delta.Partition >= ring.Partitions || len(delta.Lineage.Parts) == 0 {
		return merge.Delta{}, merge.ErrInvalid
	}
	return delta, nil
}

// pause waits for askHolderEvery before the next attempt. It returns an error if ctx ends or the cluster closes.
func (s *Service) pause(ctx context.Context) error {
	select {
	case <-time.After(askHolderEvery):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.local.Closed:
		return context.Canceled
	}
}

package ring

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// Members describe themselves in at most 512 bytes, which gossip carries beside their name and
// address:
//
//	version (1 byte), protocol (4), boot (8), state (1),
//	then rpc, http, admin, version and policy, each with a zero byte behind it
const (
	metadataVersion = 1
	maxMetadata     = 512
	fixedMetadata   = 1 + 4 + 8 + 1
)

var errMetadata = errors.New("the metadata is not weir's")

func encodeMetadata(m Member, protocol uint32) ([]byte, error) {
	b := []byte{metadataVersion}
	b = binary.BigEndian.AppendUint32(b, protocol)
	b = binary.BigEndian.AppendUint64(b, m.Boot)
	b = append(b, byte(m.State))
	for _, text := range []string{m.RPC, m.HTTP, m.Admin, m.Version, m.Policy} {
		b = append(append(b, text...), 0)
	}
	if len(b) > maxMetadata {
		return nil, fmt.Errorf("ring: the addresses of this node are too long: with them its description has %d bytes, at most %d", len(b), maxMetadata)
	}
	return b, nil
}

// decodeMetadata returns the member without its name and gossip address. If the member's protocol is not the wanted one, it
// returns only that protocol.
func decodeMetadata(b []byte, wanted uint32) (m Member, protocol uint32, err error) {
	if len(b) < fixedMetadata || len(b) > maxMetadata || b[0] != metadataVersion {
		return Member{}, 0, errMetadata
	}
	protocol = binary.BigEndian.Uint32(b[1:])
	if protocol == 1 { // Nodes of protocol 4 announce 1.
		protocol = 4
	}
	if protocol != wanted {
		return Member{}, protocol, nil
	}
	m.Boot = binary.BigEndian.Uint64(b[5:])
	m.State = State(b[13])
	texts := strings.Split(string(b[fixedMetadata:]), "\x00")
	if m.State > Leaving || len(texts) != 6 || texts[5] != "" {
		return Member{}, 0, errMetadata
	}
	m.RPC, m.HTTP, m.Admin, m.Version, m.Policy = texts[0], texts[1], texts[2], texts[3], texts[4]
	return m, protocol, nil
}

package sizes

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
)

// headerBytes is what IPv4 and TCP with timestamps add to a segment.
const headerBytes = 52

// traffic returns the bytes that the open connections between the nodes have carried, without gossip.
func (c *cluster) traffic(ctx context.Context) (int64, error) {
	var ports []string
	for _, at := range c.addresses {
		_, port, _ := net.SplitHostPort(at.RPC)
		ports = append(ports, "sport = :"+port, "dport = :"+port)
	}
	out, err := exec.CommandContext(ctx, "ss", "--tcp", "--info", "--numeric", strings.Join(ports, " or ")).Output()
	if err != nil {
		return 0, fmt.Errorf("ss: %w", err)
	}
	return sentBytes(string(out)), nil
}

// sentBytes adds up what the sockets in the output of ss have sent, with the headers of their segments.
func sentBytes(sockets string) (sum int64) {
	weights := map[string]int64{"bytes_sent": 1, "segs_out": headerBytes}
	for field := range strings.FieldsSeq(sockets) {
		name, value, _ := strings.Cut(field, ":")
		n, _ := strconv.ParseInt(value, 10, 64)
		sum += weights[name] * n
	}
	return sum
}

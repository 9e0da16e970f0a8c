package ring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	stdlog "log"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
)

// gossip is a running instance of the membership library.
type gossip struct {
	*memberlist.Memberlist
	// keys has the keys that encrypt the gossip, so that they can be rotated while it runs. It is nil if the cluster has no
	// secret.
	keys *memberlist.Keyring
}

// gossipDelegate combines the interfaces through which the library calls this package.
type gossipDelegate interface {
	memberlist.Delegate
	memberlist.EventDelegate
	memberlist.ConflictDelegate
	memberlist.MergeDelegate
	memberlist.AliveDelegate
}

const (
	probeInterval  = 250 * time.Millisecond
	gossipInterval = 50 * time.Millisecond

	// retransmits is how many times each member passes a change on, to members chosen at random. From ten members on, the library
	// doubles it. With the library's default of 4, one change in a thousand missed a member in a cluster of five, which then
	// learned of it seconds later.
	retransmits = 12

	// deadGossip is for how long members keep gossiping about a member that has left or died.
	deadGossip      = 10 * time.Second
	announceTimeout = time.Second
)

// Transport carries gossip packets and streams.
type Transport = memberlist.Transport

// listenGossip opens the TCP and the UDP port, and returns the port they share.
func listenGossip(ip net.IP, port int, log *slog.Logger) (Transport, int, error) {
	c := memberlist.NetTransportConfig{BindAddrs: []string{ip.String()}, BindPort: port, Logger: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}
	t, err := memberlist.NewNetTransport(&c)
	for range 9 {
		if err != nil && port == 0 { // A port that is free for TCP may not be free for UDP.
			t, err = memberlist.NewNetTransport(&c)
		}
	}
	if err != nil {
		return nil, 0, fmt.Errorf("ring: cannot listen for gossip at %s: %w", net.JoinHostPort(ip.String(), strconv.Itoa(port)), err)
	}
	s := &sockets{Transport: t}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, t.GetAutoBindPort(), nil
}

// sockets is the library's transport, except that Shutdown also ends attempts to connect.
type sockets struct {
	Transport
	// ctx is the context of all attempts to connect. Shutdown ends it by cancel.
	ctx    context.Context
	cancel context.CancelFunc
}

// DialTimeout implements memberlist.Transport.
func (s *sockets) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout}).DialContext(s.ctx, "tcp", address)
}

// Shutdown implements memberlist.Transport.
func (s *sockets) Shutdown() error {
	s.cancel()
	return s.Transport.Shutdown()
}

// startGossip starts the library under the name and label of the config. From here on
// others may find this node.
func startGossip(config Config, advertise net.IP, port int, transport Transport, d gossipDelegate) (*gossip, error) {
	g := new(gossip)
	if keys := keyBytes(config.Keys); len(keys) > 0 {
		var err error
		if g.keys, err = memberlist.NewKeyring(keys, keys[0]); err != nil {
			return nil, fmt.Errorf("ring: %w", err)
		}
	}
	c := memberlist.DefaultLANConfig()
	c.Name = config.Self.Name
	c.Label = config.Label
	c.Keyring = g.keys
	c.EnableCompression = false // Messages are small.
	c.Transport = transport
	c.AdvertiseAddr = advertise.String()
	c.AdvertisePort = port
	c.BindPort = port
	c.TCPTimeout = joinTimeout
	// With these values all members of a small cluster see a death after about two seconds.
	c.ProbeInterval = probeInterval
	c.ProbeTimeout = 100 * time.Millisecond
	c.GossipInterval = gossipInterval
	c.RetransmitMult = retransmits
	c.PushPullInterval = 5 * time.Second
	c.GossipToTheDeadTime = deadGossip
	c.SuspicionMult = max(1, int(config.FailAfter/probeInterval))
	// A member that is cut off gets none of its suspicions confirmed, and would probe ever more slowly. These bounds let it still
	// notice in time that the others are gone.
	c.SuspicionMaxTimeoutMult = 1
	c.AwarenessMaxMultiplier = 3
	c.DeadNodeReclaimTime = time.Millisecond // A dead member's name is free at once. 0 would mean never.
	c.Delegate, c.Events, c.Conflict, c.Merge, c.Alive = d, d, d, d, d
	acks := new(udpAcks)
	c.Ping = acks
	c.Logger = stdlog.New(libraryLog{config.Log, acks}, "", 0)
	if config.InStep { // The library's timers count from its start.
		time.Sleep(time.Until(time.Now().Truncate(gossipInterval).Add(gossipInterval)))
	}
	var err error
	if g.Memberlist, err = memberlist.Create(c); err != nil {
		return nil, fmt.Errorf("ring: %w", err)
	}
	return g, nil
}

// Key encrypts gossip (AES-256-GCM), and shows that it comes from a member.
type Key [32]byte

func keyBytes(keys []Key) (all [][]byte) {
	for i := range keys {
		all = append(all, keys[i][:])
	}
	return all
}

// setKeys replaces the keys. For a moment both the old and the new ones are valid.
func (g *gossip) setKeys(keys []Key) error {
	if g.keys == nil || len(keys) == 0 {
		return errors.New("ring: only a new cluster can begin or cease to have a secret")
	}
	valid := keyBytes(keys)
	var errs []error
	for _, key := range valid {
		errs = append(errs, g.keys.AddKey(key))
	}
	errs = append(errs, g.keys.UseKey(valid[0]))
	// Remove the last key first. To remove a key, the library moves the keys behind it, within the very slice that it has
	// returned and that packets are being decrypted with.
	for _, old := range slices.Backward(slices.Clone(g.keys.GetKeys())) {
		if !slices.ContainsFunc(valid, func(key []byte) bool { return bytes.Equal(key, old) }) {
			errs = append(errs, g.keys.RemoveKey(old))
		}
	}
	return errors.Join(errs...)
}

// libraryLog receives the log of the gossip library, and turns a few of its lines into warnings. The rest is only for debugging,
// because peers can cause any amount of it.
type libraryLog struct {
	log *slog.Logger
	// acks shows whether a member has lately answered over UDP. That decides whether a warning blames the load or a closed port.
	acks *udpAcks
}

// emptyLabel is in the library's line about a connection that ends without sending anything, as port checks of load balancers do.
// Nodes of any cluster send a label.
const emptyLabel = `unacceptable label ""`

const otherSecret = "gossip under another secret, or none, is refused; nodes of one cluster have the same secret"

// warnings has the warnings for the operator, each with the part of the library's line that causes it.
var warnings = []struct{ part, warning string }{
	{"unacceptable label", "gossip of another cluster is refused; nodes of one cluster have the same label"},
	{"Decrypt packet failed", otherSecret},
	{"could decrypt the message", otherSecret},
	{"remote state is not encrypted", otherSecret},
	{"encryption is not configured", otherSecret},
}

// Write implements io.Writer. The library calls it once for each line.
func (l libraryLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	if strings.Contains(text, "over TCP but UDP probes failed") {
		l.missedProbe(culprit(text))
		return len(line), nil
	}
	for _, w := range warnings {
		if strings.Contains(text, w.part) && !strings.Contains(text, emptyLabel) {
			l.log.Warn(w.warning, culprit(text))
			return len(line), nil
		}
	}
	l.log.Debug("gossip", "library", text)
	return len(line), nil
}

// missedProbe logs that a node has answered a probe over TCP, but not in time over UDP.
func (l libraryLog) missedProbe(node slog.Attr) {
	if l.acks.recent(node.Value.String()) {
		l.log.Warn("a node answers gossip late, although UDP reaches it; look at the CPU load of both nodes, and for lost packets", node)
		return
	}
	l.log.Warn("a node answers gossip in time only by TCP, so it may count as failed; look at the CPU load of both nodes, and if that is low, open its --gossip port for UDP", node)
}

// culprit returns the host or member that a line of the library names, or else the line.
func culprit(text string) slog.Attr {
	if _, peer, found := strings.Cut(text, " from="); found {
		return slog.String("peer", peer)
	}
	if _, rest, found := strings.Cut(text, " able to connect to "); found {
		name, _, _ := strings.Cut(rest, " over TCP")
		return slog.String("node", name)
	}
	return slog.String("library", text)
}

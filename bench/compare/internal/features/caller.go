package features

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/valyala/fasthttp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"weir/bench/internal/load"
)

// answerTimeout bounds one call.
const answerTimeout = 10 * time.Second

// keysOfACaller separates the keys of different callers. Each can then predict its own counts.
const keysOfACaller = 1 << 32

// caller runs the script of a feature on one connection.
type caller struct {
	feature Feature
	through Interface
	number  uint64 // number tells this caller from the others of its case.

	// Only the connection of the caller's interface is set.
	api     *load.Connection
	gateway *fasthttp.HostClient
	envoy   *grpc.ClientConn

	// plays counts the scripts that this caller has begun.
	plays uint64
	// keys are those of the running script, one for each decision of a call.
	keys []uint64
	// visit is 1 if the running script is the first with these keys, 2 if it is the second, and so on.
	visit uint64
	// isRefused says whether the latest answer was a refusal.
	isRefused bool
	// isDegraded says whether any answer of the running script was degraded. The script goes on, so that it leaves no slot occupied.
	isDegraded bool
	// places has the place of each key that waits for a slot.
	places map[uint64]place
}

// Connect returns the caller with that number, of which a case needs [Interface.Connections]. A call of it runs the whole script,
// with keys of its own choice. Caller 0 prepares the servers, so it must be the first.
func (f Feature) Connect(through Interface, address string, number int) (load.Caller, error) {
	c := &caller{feature: f, through: through, number: uint64(number), keys: make([]uint64, through.Batch())}
	switch through {
	case Single, Batches:
		c.api = load.Target{Address: address, Headers: "Weir-Can-Queue: true\r\n" + f.headers}.Connect()
		c.places = make(map[uint64]place)
	case ForwardAuth, Proxy:
		c.gateway = &fasthttp.HostClient{
			Addr: address, ReadTimeout: answerTimeout, WriteTimeout: answerTimeout, MaxIdleConnDuration: time.Minute,
			MaxIdemponentCallAttempts: 1, DisablePathNormalizing: true,
		}
	case Envoy:
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy())
		if err != nil {
			return nil, err
		}
		c.envoy = conn
	}
	if f.prepare == nil || number > 0 {
		return c, nil
	}
	if err := f.prepare(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("preparing %s: %w", f.Name, err)
	}
	return c, nil
}

// Call implements [load.Caller].
func (c *caller) Call(_ []uint64, verdicts []load.Verdict, _ bool) error {
	c.chooseKeys()
	c.isDegraded = false
	if err := c.feature.play(c); err != nil {
		return err
	}
	verdict := load.Allowed
	if c.isRefused {
		verdict = load.Refused
	}
	if c.isDegraded {
		verdict |= load.Degraded
	}
	for i := range verdicts {
		verdicts[i] = verdict
	}
	return nil
}

// chooseKeys sets the keys and the visit of the next script.
func (c *caller) chooseKeys() {
	batch := uint64(len(c.keys))
	batches := uint64(Keys/c.through.Connections()) / batch
	index, earlierVisits := c.plays%batches, c.plays/batches
	if visits := c.feature.visits; visits > 0 {
		index, earlierVisits = c.plays/visits, c.plays%visits
	}
	c.plays++
	c.visit = earlierVisits + 1
	c.setKeys(c.number*keysOfACaller + index*batch)
}

func (c *caller) setKeys(first uint64) {
	for i := range c.keys {
		c.keys[i] = first + uint64(i)
	}
}

// address returns the visitor's address for the i-th key. It only appears in requests, and nothing connects to it.
func (c *caller) address(i int) string {
	return netip.AddrFrom4([4]byte{10, byte(c.number), byte(c.keys[i] >> 8), byte(c.keys[i])}).String()
}

// Close implements [load.Caller].
func (c *caller) Close() error {
	switch {
	case c.api != nil:
		return c.api.Close()
	case c.envoy != nil:
		return c.envoy.Close()
	}
	c.gateway.CloseIdleConnections()
	return nil
}

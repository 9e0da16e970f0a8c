package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"weir/bench/internal/load"
)

// The clients that give each caller its own connection, and neither batch nor pipeline. Both fill in a
// template, write it with one system call, and read only the verdict of the answer. They send [Search] or [Chat].
const (
	WeirSingle  = "weir-single"
	RedisSingle = "redis-single"
)

// separately deals the callers to the hosts. A caller keeps its connection from run to run.
func separately(hosts []string, connect func(host string) Ask) Callers {
	connections := make(map[int]Ask)
	return func(caller int) Ask {
		if connections[caller] == nil {
			connections[caller] = connect(hosts[caller%len(hosts)])
		}
		return connections[caller]
	}
}

// separatelyAtNodes is [separately] for weir. If the nodes have a primary, all callers move there.
func separatelyAtNodes(hosts []string) Callers {
	var targets []load.Target
	for _, host := range hosts {
		targets = append(targets, load.Target{Address: host})
	}
	nodes := load.NewNodes(targets)
	return separately(hosts, func(host string) Ask {
		own := slices.Index(hosts, host)
		var connections []Ask
		for _, target := range nodes.Targets {
			connections = append(connections, connectWeir(target))
		}
		return func(ctx context.Context, run *Run, account uint64) (bool, error) {
			return connections[nodes.Choose(own)](ctx, run, account)
		}
	})
}

func connectWeir(target load.Target) Ask {
	const search = `{"route":"` + Search + `","params":{"org":"%s"},"caller":{"account":"%s","ip":"203.0.113.7"}}`
	const chat = `{"route":"` + Chat + `","params":{"guild_id":"` + guildID + `"},` +
		`"caller":{"account":"%s","credential":"session","ip":"203.0.113.7"}}`
	connection := target.Connect()
	var body []byte
	return func(_ context.Context, run *Run, account uint64) (bool, error) {
		if run.Route == Chat {
			body = fmt.Appendf(body[:0], chat, NameOf(account))
		} else {
			body = fmt.Appendf(body[:0], search, run.OrgOf(account), NameOf(account))
		}
		answer, err := connection.Post("/v1/decide", body)
		switch {
		case err != nil:
			return false, err
		case bytes.Contains(answer, []byte(`"degraded":true`)):
			return false, errors.New("the decision is degraded")
		case run.Route == Search && !bytes.Contains(answer, []byte(`"X-RateLimit-Remaining"`)):
			return false, errors.New("the decision has no headers")
		}
		return bytes.HasPrefix(answer, []byte(`{"allowed":true`)), nil
	}
}

const redisTimeout = 10 * time.Second // as that of a [load.Connection]

// redisConnection runs the script of one route, which its first call loads. It dials when it has to, so it is usable after an error.
type redisConnection struct {
	host    string
	conn    net.Conn // nil: to be dialled
	reader  *bufio.Reader
	run     *Run   // of the latest call
	limits  string // the last arguments of that run's commands
	command []byte
}

// bulk encodes arguments in Redis's protocol.
func bulk(arguments ...string) (text string) {
	for _, a := range arguments {
		text += fmt.Sprintf("$%d\r\n%s\r\n", len(a), a)
	}
	return text
}

func connectRedis(host string) Ask { return (&redisConnection{host: host}).ask }

func (c *redisConnection) ask(_ context.Context, run *Run, account uint64) (bool, error) {
	call := run.call()
	head := call.withDigest
	if c.conn == nil {
		conn, err := net.DialTimeout("tcp", c.host, redisTimeout)
		if err != nil {
			return false, err
		}
		c.conn = conn
		c.reader = bufio.NewReader(conn)
		head = call.withScript
	}
	if c.run != run {
		c.run = run
		c.limits = bulk(call.limits(run)...)
	}
	first, second := call.keys(run, account)
	c.command = fmt.Appendf(c.command[:0], "%s$%d\r\n%s\r\n$%d\r\n%s\r\n%s", head, len(first), first, len(second), second, c.limits)
	allowed, err := c.exchange()
	if err != nil {
		c.conn.Close()
		c.conn = nil
	}
	return allowed, err
}

func (c *redisConnection) exchange() (bool, error) {
	if err := c.conn.SetDeadline(time.Now().Add(redisTimeout)); err != nil {
		return false, err
	}
	if _, err := c.conn.Write(c.command); err != nil {
		return false, err
	}
	return readVerdict(c.reader)
}

// readVerdict reads the answer to a [call]: six numbers, of which the first is the verdict.
func readVerdict(r *bufio.Reader) (allowed bool, _ error) {
	head, err := r.ReadSlice('\n')
	if err != nil {
		return false, err
	}
	if string(head) != "*6\r\n" {
		return false, fmt.Errorf("unexpected answer: %s", bytes.TrimSpace(head))
	}
	for i := range 6 {
		number, err := r.ReadSlice('\n')
		if err != nil {
			return false, err
		}
		if i == 0 {
			allowed = string(number) == ":1\r\n"
		}
	}
	return allowed, nil
}

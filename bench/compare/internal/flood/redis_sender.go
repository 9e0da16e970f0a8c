package flood

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weir/bench/compare/client"
)

// redisFlood does for Redis what wrk does for weir. A list is a pipeline.
type redisFlood struct {
	Sender
	format                 string // of a command, with verbs for the account and the organisation
	sent, answered, broken atomic.Uint64
}

// FloodRedis sends the flood to a Redis that has run the README's script before.
func (s Sender) FloodRedis(ctx context.Context) Answers {
	ctx, cancel := context.WithCancel(ctx) // a deadline would fail dials before the context has ended
	time.AfterFunc(time.Duration(s.Seconds)*time.Second, cancel)
	f := &redisFlood{Sender: s, format: commandFormat()}
	var connections sync.WaitGroup
	for range s.Connections {
		connections.Go(func() {
			f.converse(ctx)
			if ctx.Err() == nil {
				f.broken.Add(1)
			}
		})
	}
	<-ctx.Done()
	answered := f.answered.Load()
	connections.Wait()
	return Answers{Decisions: int(answered), Errors: int(f.broken.Load()), Seconds: float64(s.Seconds)}
}

func commandFormat() string {
	word := func(value any) string { return fmt.Sprintf("$%d\r\n%v\r\n", len(fmt.Sprint(value)), value) }
	key := func(prefix string) string { return fmt.Sprintf("$%d\r\n%s%%012d\r\n", len(prefix)+12, prefix) }
	return "*9\r\n" + word("EVALSHA") + word(client.QuotaDigest()) + word(2) + key(client.Users) + key(client.Counters) +
		word(userWindow.Microseconds()/userLimit) + word(userLimit) + word(monthlyLimit) + word(monthEnds)
}

// converse sends pipelines through one connection, until that breaks or the context ends.
func (f *redisFlood) converse(ctx context.Context) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", f.Host)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	lines := bufio.NewScanner(conn)
	var pipeline []byte
	for {
		pipeline = pipeline[:0]
		for range f.List {
			n := f.sent.Add(1)
			pipeline = fmt.Appendf(pipeline, f.format, f.FirstAccount+n%f.Accounts, f.FirstOrg+n%f.Orgs)
		}
		if _, err := conn.Write(pipeline); err != nil {
			return
		}
		for range f.List {
			if !skipAnswer(lines) {
				return
			}
			f.answered.Add(1)
		}
	}
}

// skipAnswer reads an answer of the script, and reports whether it has come without an error.
func skipAnswer(lines *bufio.Scanner) bool {
	const linesOfAnswer = 7 // an array of six numbers
	for range linesOfAnswer {
		if !lines.Scan() {
			return false
		}
		if lines.Bytes()[0] == '-' {
			return false
		}
	}
	return true
}

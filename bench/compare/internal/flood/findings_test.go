package flood

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestFindingsHaveTheWorstOfEachKind(t *testing.T) {
	flooded := Row{Flood: Flood{Connections: 1}}
	killed := Row{Flood: flooded.Flood, End: syscall.SIGKILL}
	_, got, _ := strings.Cut(Findings([]*Result{
		{Server: WeirName, During: Calls{P99: time.Hour}}, // calm
		{Row: killed, Server: WeirName, Audit: Audit{Lost: 34, Beyond: 1}, During: Calls{Degraded: 7, P99: time.Millisecond}},
		{Row: flooded, Server: PrimaryName, During: Calls{P99: 600 * time.Millisecond}},
		{Row: flooded, Server: WeirName, During: Calls{P99: 20 * time.Millisecond}},
		{Row: flooded, Server: RedisName, Audit: Audit{Extra: 5843}, During: Calls{Failed: 9, P99: time.Second}, After: Calls{Failed: 1}},
	}), "\n\n")
	const want = "- **Floods.** weir, in 2 runs: exact counts, no failed call, a p99 of 600 ms. " +
		"Redis, in 1 run: 5,843 units counted but not allowed, 10 failed calls, a p99 of 1,000 ms.\n" +
		"- **A node is killed or hangs.** weir, in 1 run: 34 units lost, 1 request beyond a limit, no failed call, " +
		"7 degraded answers, a p99 of 1.0 ms.\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

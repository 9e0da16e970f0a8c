package client

import (
	"bufio"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestEachCallerKeepsItsOwnConnection(t *testing.T) {
	var connected []string
	callers := separately([]string{"a", "b"}, func(host string) Ask {
		connected = append(connected, host)
		return connectRedis(host) // dials only when it is called
	})
	for _, caller := range []int{0, 1, 0, 1, 2} {
		callers(caller)
	}
	if !slices.Equal(connected, []string{"a", "b", "a"}) {
		t.Error(connected)
	}
}

func TestReadVerdictConsumesOneAnswer(t *testing.T) {
	rest := strings.Repeat(":1\r\n", 5)
	answers := bufio.NewReader(strings.NewReader("*6\r\n:1\r\n" + rest + "*6\r\n:0\r\n" + rest + "-NOSCRIPT\r\n*6\r\n:1\r\n"))
	for _, want := range []string{"true <nil>", "false <nil>", "false unexpected answer: -NOSCRIPT", "false EOF"} {
		if got := fmt.Sprint(readVerdict(answers)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

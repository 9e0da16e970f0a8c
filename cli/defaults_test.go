package cli

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestNodeExpectsAnotherUnlessEverySeedIsItself(t *testing.T) {
	for flags, want := range map[string]int{
		"":                                     1,
		"--join 127.0.0.1:7946":                1,
		"--join 127.0.0.1:7956":                2,
		"--join 127.0.0.2:7946":                2,
		"--join 127.0.0.1:7946,127.0.0.2:7946": 2,
		"--join localhost:7946":                2,
		"--join 127.0.0.2:7946 --expect 1":     1,
		"--expect 3":                           3,

		"--gossip :7946 --advertise 192.0.2.1 --join 192.0.2.1:7946":   1,
		"--gossip :7946 --advertise 192.0.2.1 --join 203.0.113.9:7946": 2,
		"--gossip :7946 --advertise localhost --join 127.0.0.1:7946":   1,
		"--gossip :7946 --advertise one --join one:7946":               2,
		"--gossip [::1]:7946 --join [0::1]:7946":                       1,
	} {
		_, line, err := parseFlags(append([]string{"serve", "--insecure"}, strings.Fields(flags)...), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		config, err := line.Serve.config(io.Discard)
		same(t, flags, fmt.Sprint(config.Expect, err), fmt.Sprint(want, nil))
	}
}

func TestTokensOrAFlagOpenAPortBeyondLoopback(t *testing.T) {
	const envoy = "--envoy 192.0.2.1:8082 --envoy-config limits "
	for flags, want := range map[string]bool{
		"--http 192.0.2.1:8080 --tokens-file tokens":     true,
		"--http 192.0.2.1:8080 --insecure":               true,
		envoy + "--tokens-file tokens":                   true,
		envoy + "--insecure":                             true,
		envoy + "--envoy-no-token":                       true,
		envoy + "--envoy-no-token --http 192.0.2.1:8080": false,
	} {
		_, line, err := parseFlags(append([]string{"serve"}, strings.Fields(flags)...), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		same(t, flags, fmt.Sprint(line.Serve.validateAddresses() == nil), fmt.Sprint(want))
	}
}

package cli

import (
	"io"
	"net"
	"os"
	"testing"

	"weir/cli/internal/ask"
)

func TestUsageOfOneCustomerObeysItsTimeout(t *testing.T) {
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()
	admin := "http://" + hung.Addr().String()
	expect(t, exitUsage, "", "weir: "+admin+": no answer within 20ms\n", "usage", "--param", "org=a", "--timeout", "20ms", "--admin", admin)
}

func TestOnlyUsageHasALongerDefaultTimeout(t *testing.T) {
	t.Setenv("WEIR_TIMEOUT", "2s")
	parse := func(args ...string) any {
		command, _, err := parseFlags(args, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		return command
	}
	same(t, "with the variable", parse("usage", "--param", "org=a").(*ask.Usage).Timeout.String(), "2s")
	os.Unsetenv("WEIR_TIMEOUT")
	same(t, "usage", parse("usage", "--param", "org=a").(*ask.Usage).Timeout.String(), "1m0s")
	same(t, "status", parse("status").(*ask.Status).Timeout.String(), "5s")
}

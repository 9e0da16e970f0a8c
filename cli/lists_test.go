package cli

import (
	"fmt"
	"io"
	"testing"
)

func TestListsMayHaveSpacesAroundCommas(t *testing.T) {
	t.Setenv("WEIR_ADMIN_HOST", "a.example , b.example")
	command, _, err := parseFlags([]string{"serve", "--join", "one:7946, two:7946"}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	f := command.(*serveFlags)
	same(t, "lists", fmt.Sprintf("%q %q", f.Join, f.AdminHost), `["one:7946" "two:7946"] ["a.example" "b.example"]`)
}

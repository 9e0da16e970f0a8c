package tokens

import (
	"fmt"
	"strings"
	"testing"
)

const secret = "a-token-of-this-test"

func TestRoleDecideCanHaveANamespace(t *testing.T) {
	longest := strings.Repeat("a", 32)
	for line, want := range map[string]Holder{
		"decide " + secret:                     {Role: "decide"},
		"decide:shop " + secret:                {Role: "decide", Namespace: "shop"},
		"decide:my-shop_2\t" + secret + " Web": {Role: "decide", Name: "Web", Namespace: "my-shop_2"},
		"decide:" + longest + " " + secret:     {Role: "decide", Namespace: longest},
	} {
		var s Set
		if err := s.Load([]byte(line)); err != nil {
			t.Fatal(err)
		}
		if got, err := s.Identify([]byte("Bearer "+secret), "decide"); got != want || err != nil {
			t.Errorf("%s: got %+v and %v, want %+v", line, got, err, want)
		}
	}
}

func TestMistakeInANamespaceKeepsTheLastTokens(t *testing.T) {
	const malformed = "the namespace after decide: must have up to 32 lower-case letters, digits, - and _, beginning with a letter"
	const notDefault = "no token is confined to default.yaml; write decide, or give the application a file of its own"
	const other = "another-token-of-this-test"
	for role, want := range map[string]string{
		"decide:":                           malformed,
		"decide: shop":                      malformed,
		"decide:Shop":                       malformed,
		"decide:1shop":                      malformed,
		"decide:shop,blog":                  malformed,
		"decide:shop:blog":                  malformed,
		"decide:*":                          malformed,
		"decide:" + strings.Repeat("a", 33): malformed,
		"decide:default":                    notDefault,
		"admin:shop":                        "only the role decide can have a namespace, as in decide:shop",
		"support:shop":                      "only the role decide can have a namespace, as in decide:shop",
		"shop:decide":                       "the role must be decide, metrics, overrides, support or admin",
	} {
		var s Set
		if err := s.Load([]byte("decide " + secret)); err != nil {
			t.Fatal(err)
		}
		if err := s.Load([]byte("# a comment\n" + role + " " + other)); fmt.Sprint(err) != "line 2: "+want {
			t.Errorf("%s: got %v, want %s", role, err, want)
		}
		if err := s.Authorize([]byte("Bearer "+secret), "decide"); err != nil {
			t.Errorf("the last token after %s: %v", role, err)
		}
	}
}

func TestOneTokenCannotServeTwoNamespaces(t *testing.T) {
	err := new(Set).Load([]byte("decide:shop " + secret + "\ndecide:blog " + secret))
	if got := fmt.Sprint(err); !strings.HasPrefix(got, "line 2: ") || strings.Contains(got, secret) {
		t.Errorf("got %s", got)
	}
}

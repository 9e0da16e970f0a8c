package admin_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/httpfront/internal/server"
	"weir/policy"
)

// pageOfOne returns the account of a page with one row, its cursor, and why the list is incomplete.
func pageOfOne(n *node, after string) (account, next, incomplete string) {
	var page struct {
		Usage      []struct{ Key map[string]string }
		Next       string
		Incomplete []string
	}
	same(n.T, "the answer", json.Unmarshal([]byte(n.Send("GET", n.Admin+"/v1/usage?limit=1&after="+after, "").Body), &page), nil)
	return page.Usage[0].Key["account"], page.Next, strings.Join(page.Incomplete, "|")
}

func chargeAccount(n *node, account string, cost int) {
	n.Decide(fmt.Sprintf(`{"buckets":["monthly"],"caller":{"account":%q},"action":"charge","cost":%d}`, account, cost))
}

func TestListThatIsReadAnewSaysWhetherCustomersHaveMoved(t *testing.T) {
	const moved = "customers have moved since an earlier page, so some may be missing or repeated; " +
		"try again, and read all pages from one node, less than two minutes apart, and at most four lists at once"
	losses := map[string]func(n, other *node) *node{
		"a pause": func(n, _ *node) *node {
			time.Sleep(3 * time.Minute)
			return n
		},
		"four further lists": func(n, _ *node) *node {
			for range 4 {
				pageOfOne(n, "")
			}
			return n
		},
		"another node": func(_, other *node) *node { return other },
	}
	for cause, loseList := range losses {
		virtually(t, func(t *testing.T, w *world) {
			n1, n2 := w.Pair(reported)
			for i, account := range []string{"d", "c", "b", "a"} {
				chargeAccount(n1, account, 10*(i+1))
			}
			_, next, _ := pageOfOne(n1, "")
			n := loseList(n1, n2)
			account, next, incomplete := pageOfOne(n, next)
			same(t, cause+", without traffic", account+incomplete, "b")
			chargeAccount(n1, "d", 25)
			account, _, incomplete = pageOfOne(loseList(n, n1), next)
			same(t, cause+", after d has passed the cursor", account+" "+incomplete, "c "+moved)
		})
	}
}

func TestListOfAllOverridesNamesAMemberThatDoesNotAnswer(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, _, _ := reporting(w)
		list := func(query string) string {
			return strings.TrimSpace(n1.Send("GET", n1.Admin+"/v1/overrides"+query, "").Body)
		}
		same(t, "while all answer", list(""), `{"overrides":[]}`)
		w.Net.Crash("n3") // but gossip does not say so
		same(t, "all", list(""), `{"overrides":[],"warnings":["n3`+unconfirmed+`"]}`)
		same(t, "one customer", list("?account=1"), `{"overrides":[]}`)
	})
}

func TestApplicationInLatin1HidesNoRefusalOfAnotherNode(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1, n2 := w.Pair("version: 1\nbuckets: {user: {limit: 1, window: 1h}}\n")
		from := policy.Caller{Account: "7", Credential: new("bearer"), Application: "B\xfcro"}
		for range 2 {
			_, err := n2.Limiter.Decide(t.Context(), &policy.Request{Buckets: []string{"user"}, Caller: from})
			same(t, "the error", err, nil)
		}
		why := n1.SendAs("POST", n1.Admin+"/v1/why", `{"account":"7"}`, "Content-Type", server.TypeJSON).Body
		same(t, "why: "+why, strings.Contains(why, "\"application\":\"B\ufffdro\""), true)
	})
}

func TestTopNamesAMemberThatDoesNotAnswer(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n1 := w.Widowed(reported)
		top := strings.TrimSpace(n1.Send("GET", n1.Admin+"/v1/top", "").Body)
		same(t, "top", top, `{"seconds":600,"callers":[],"buckets":[],"missing":["n2"]}`)
	})
}

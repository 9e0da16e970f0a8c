package main

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/clients/go/weirtest"
	"weir/tests/kit/nodetest"
)

const bot = "Bot demo"

type visitor struct {
	t        *testing.T
	server   *httptest.Server
	language string
}

// send makes a request such as "GET /path", and returns the status, the rate limit headers and the body.
func (v *visitor) send(token, line string) string {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequest(method, v.server.URL+path, nil)
	if err != nil {
		v.t.Fatal(err)
	}
	r.Header.Set("Authorization", token)
	r.Header.Set("Accept-Language", v.language)
	response, err := v.server.Client().Do(r)
	if err != nil {
		v.t.Fatal(err)
	}
	status, body := nodetest.ReadAnswer(response, nil)
	text := fmt.Sprint(status)
	for _, name := range slices.Sorted(maps.Keys(response.Header)) {
		if short, ok := strings.CutPrefix(name, "X-Ratelimit-"); ok || name == "Retry-After" {
			text += " " + short + "=" + response.Header.Get(name)
		}
	}
	return text + " " + strings.TrimSpace(body)
}

var message = regexp.MustCompile(`"message":"[^"]+"`)

// expect compares all but the wording of messages.
func (v *visitor) expect(token, line, want string) {
	v.t.Helper()
	if got := message.ReplaceAllString(v.send(token, line), "…"); got != want {
		v.t.Errorf("%s:\n got %s\nwant %s", line, got, want)
	}
}

func (v *visitor) logIn(name string) (token string) {
	answer := v.send("", "POST /auth/login?password=secret&email="+name+"@example.com")
	return nodetest.Parse[map[string]string](v.t, strings.TrimPrefix(answer, "200 "))["token"]
}

func TestChatKeepsTheContract(t *testing.T) {
	node := weirtest.Start(t, "../../policy/file/default.yaml")
	v := &visitor{t: t, server: httptest.NewServer(newAPI(node.Client()))}
	defer v.server.Close()

	v.expect("", "GET /favicon.ico", "404 404 page not found")
	v.checkLogin()
	v.checkRenaming()
	v.checkSlowMode(node)
	v.checkGlobalLimit()
}

func (v *visitor) checkLogin() {
	const guess = "POST /auth/login?email=eve@example.com&password=guess"
	for range 5 {
		v.expect("", guess, `401 {"code":"UNAUTHORIZED"}`)
	}
	v.expect("", guess, `429 Retry-After=180 Limit=5 Remaining=0 Reset=1767226500 Reset-After=900 Scope=user {"code":"RATE_LIMITED",…,"global":false,"retry_after":180}`)
}

func (v *visitor) checkRenaming() {
	for i := 1; i <= 5; i++ {
		want := fmt.Sprintf(`200 Bucket=e3d95a3ed74b1b33 Limit=20 Remaining=%d Reset=%d Reset-After=%d {"username":"%d"}`, 20-i, 1767225600+3*i, 3*i, i)
		v.expect(bot, fmt.Sprint("PATCH /users/@me?username=", i), want)
	}
	v.expect(bot, "PATCH /users/@me?username=6", `400 {"code":"INVALID_FORM_BODY",…,"errors":[{"path":"username",…,"code":"USERNAME_CHANGED_TOO_MANY_TIMES"}]}`)
	v.expect(bot, "PATCH /users/@me?username=5", `200 Bucket=e3d95a3ed74b1b33 Limit=20 Remaining=13 Reset=1767225621 Reset-After=21 {"username":"5"}`)
}

func (v *visitor) checkSlowMode(node *weirtest.Node) {
	const post, sent = "POST /channels/general/messages?content=hi", `200 {"content":"hi"}`
	ann, moderator := v.logIn("ann"), v.logIn("mod")
	v.expect(ann, "POST /channels/general/messages", `400 {"code":"INVALID_FORM_BODY"}`)
	v.expect(ann, post, sent)
	for range 2 {
		v.expect(moderator, post, sent)
		v.expect(ann, "POST /channels/direct/messages?content=hi", sent)
	}
	v.send(bot, post)
	v.expect(bot, post, `200 Bucket=147bdb3b2a76145f Limit=20 Remaining=18 Reset=1767225601 Reset-After=1 {"content":"hi"}`)

	node.Advance(1500 * time.Millisecond)
	v.expect(ann, post, `400 Retry-After=59 {"code":"SLOWMODE_RATE_LIMITED",…,"retry_after":58.5}`)
	english := v.send(ann, post)
	v.language = "de"
	if v.send(ann, post) == english {
		v.t.Errorf("the refusal is not translated: %s", english)
	}
	node.Advance(58500 * time.Millisecond)
	v.expect(ann, post, sent)
}

func (v *visitor) checkGlobalLimit() {
	const refusal = `429 Retry-After=1 Global=true Scope=global {"code":"RATE_LIMITED",…,"global":true,"retry_after":0.02}`
	for token, afterwards := range map[string]string{v.logIn("mod"): `401 {"code":"UNAUTHORIZED"}`, bot: refusal} {
		for range 50 {
			v.send(token, "GET /users/@me")
		}
		v.expect(token, "GET /users/@me", refusal)
		v.expect(token, "GET /users/@me", afterwards)
	}
}

package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/tests/kit/nodetest"
)

const (
	wrongCode   = `"body":{"code":"INVALID_FORM_BODY","message":"` + badForm + `","errors":[{"path":"code","message":"This code is not right.","code":"INVALID_CODE"}]}`
	badForm     = "Some of what you entered cannot be accepted. Please check it and try again."
	accepted    = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[`
	badHandoff  = `{"allowed":false,"reason":"bucket","status":400,"headers":{},"body":{"code":"INVALID_HANDOFF_CODE","message":"This code is not right, or is no longer valid."},"effects":[],"degraded":false,"buckets":[`
	slowMessage = "This channel is in slow mode. Please wait before you send another message."
)

// state returns a rule in the form of the list in an answer.
func state(rule string, allowed bool, limit, remaining int, retry, reset string) string {
	return fmt.Sprintf(`{"bucket":"%s","allowed":%t,"limit":%d,"remaining":%d,"retry_after":%s,"reset_after":%s}`, rule, allowed, limit, remaining, retry, reset)
}

func TestExhaustedMultiFactorLooksLikeWrongCode(t *testing.T) {
	t.Parallel()
	c := one(t)
	const login = `{"account":"1","ticket":"t1"}`
	for range 5 {
		take(c, "complete_login_totp", login, true) // with a wrong code
	}
	// The sixth has the right code, but gets the answer for a wrong code.
	refusal := `{"allowed":false,"reason":"bucket","status":400,"headers":{},` + wrongCode + `,"effects":[%s],"degraded":false,"buckets":[` +
		state("complete_login_totp/account", true, 10, 5, "0", "450") + "," + state("complete_login_totp/ticket", false, 5, 0, "60", "300") + "]}"
	same(t, "a peek", c.Allowance("complete_login_totp", `{"action":"peek","subject":`+login+`}`), fmt.Sprintf(refusal, ""))
	same(t, "the sixth", c.Allowance("complete_login_totp", `{"subject":`+login+`}`), fmt.Sprintf(refusal, `"destroy_mfa_ticket"`))
	// WebAuthn uses the same counters of ticket and account.
	same(t, "by WebAuthn", remaining(c, "complete_login_webauthn", login), "false account=5 ticket=0")
	a := take(c, "complete_login_webauthn", login, false)
	same(t, "its field", fmt.Sprint(a.Body["errors"]), "[map[code:INVALID_CODE message:This code is not right. path:ticket]]")
	// With new tickets the account has five tries left in all.
	for range 5 {
		take(c, "complete_login_totp", `{"account":"1","ticket":"t2"}`, true)
	}
	a = take(c, "complete_login_totp", `{"account":"1","ticket":"t3"}`, false)
	same(t, "by the account", fmt.Sprint(a.Buckets[0].Bucket, a.Effects), "complete_login_totp/account[]")
	// The right code clears both.
	const other = `{"account":"2","ticket":"t4"}`
	take(c, "complete_login_totp", other, true)
	take(c, "complete_login_totp", other, true)
	same(t, "before", remaining(c, "complete_login_totp", other), "true account=8 ticket=3")
	same(t, "succeed", c.Allowance("complete_login_totp", `{"action":"succeed","subject":`+other+`}`), accepted+
		state("complete_login_totp/account", true, 10, 10, "0", "0")+","+state("complete_login_totp/ticket", true, 5, 5, "0", "0")+"]}")
	same(t, "after", remaining(c, "complete_login_totp", other), "true account=10 ticket=5")
	// Sudo has its own counter.
	for range 10 {
		take(c, "sudo_totp", `{"account":"2"}`, true)
	}
	take(c, "sudo_totp", `{"account":"2"}`, false)
	same(t, "beside sudo", remaining(c, "complete_login_totp", other), "true account=10 ticket=5")
	act(c, "sudo_totp", "succeed", `{"account":"2"}`)
	take(c, "sudo_totp", `{"account":"2"}`, true)
}

func TestSlowModeAllowsOneMessageEachInterval(t *testing.T) {
	t.Parallel()
	c := one(t)
	in := func(channel, more string) string {
		return `{"account":"1","channel":"` + channel + `","interval":30` + more + `}`
	}
	peek := func(subject string) string {
		return c.Allowance("send_message", `{"action":"peek","subject":`+subject+`}`)
	}
	mode := func(allowed bool, remaining int, retry string) string {
		return state("send_message/slowmode", allowed, 1, remaining, retry, retry)
	}
	free := accepted + mode(true, 1, "0") + `],"retry_after":0,"next_allowed_at":null,"can_bypass":false}`
	refused := `{"allowed":false,"reason":"bucket","status":400,"headers":{"Retry-After":"%s"},"body":{"code":"SLOWMODE_RATE_LIMITED","message":"` + slowMessage + `","retry_after":%s},` +
		`"effects":[],"degraded":false,"buckets":[%s]`
	// A peek costs nothing, so a message that the API rejects afterwards is free.
	for range 2 {
		same(t, "before", peek(in("7", "")), free)
	}
	same(t, "sent", c.Allowance("send_message", `{"subject":`+in("7", "")+`}`), accepted+state("send_message/slowmode", true, 1, 0, "0", "30")+"]}")
	c.Clock.Advance(12_500 * time.Millisecond)
	wait := fmt.Sprintf(refused, "18", "17.5", mode(false, 0, "17.5"))
	same(t, "too early", c.Allowance("send_message", `{"subject":`+in("7", "")+`}`), wait+"}")
	same(t, "a look", peek(in("7", "")), wait+`,"retry_after":17.5,"next_allowed_at":"2026-01-01T00:00:30Z","can_bypass":false}`)
	// Other channels and accounts are free.
	same(t, "another channel", peek(in("8", "")), free)
	same(t, "another account", peek(strings.Replace(in("7", ""), `"account":"1"`, `"account":"2"`, 1)), free)
	// Slow mode exempts these.
	none := accepted + `]`
	for what, more := range map[string]string{"bot": `,"bot":true`, "direct": `,"guild_channel":false`, "off": `,"interval":0`} {
		subject := in("7", more)
		if what == "off" {
			subject = strings.Replace(subject, `"interval":30,`, "", 1)
		}
		same(t, what, peek(subject), none+`,"retry_after":0,"next_allowed_at":null,"can_bypass":false}`)
		same(t, what, c.Allowance("send_message", `{"subject":`+subject+`}`), none+"}")
	}
	same(t, "bypass", peek(in("7", `,"bypass":true`)), none+`,"retry_after":0,"next_allowed_at":null,"can_bypass":true}`)
	take(c, "send_message", in("7", `,"bypass":true`), true)
	same(t, "who may not bypass waits on", peek(in("7", "")), wait+`,"retry_after":17.5,"next_allowed_at":"2026-01-01T00:00:30Z","can_bypass":false}`)
	// A changed interval starts anew.
	const ten = `{"account":"1","channel":"7","interval":10}`
	take(c, "send_message", ten, true)
	same(t, "the first one", peek(in("7", "")), wait+`,"retry_after":17.5,"next_allowed_at":"2026-01-01T00:00:30Z","can_bypass":false}`)
	// A reset ends the wait of one account in one channel for one interval.
	take(c, "send_message", in("8", ""), true)
	same(t, "reset", c.Allowance("send_message", `{"action":"reset","subject":`+in("7", "")+`}`), accepted+mode(true, 1, "0")+"]}")
	take(c, "send_message", in("7", ""), true)
	take(c, "send_message", in("7", ""), false)
	take(c, "send_message", in("8", ""), false)
	c.Clock.Advance(9999 * time.Millisecond)
	take(c, "send_message", ten, false)
	c.Clock.Advance(time.Millisecond)
	take(c, "send_message", ten, true)
}

func TestHandoffFailuresBlockBothOperations(t *testing.T) {
	t.Parallel()
	c := one(t)
	const at = `"ip":"2001:db8::1"`
	known := func(code string) string { return `{"code":"` + code + `",` + at + `}` }
	// A code has three look-ups. The refusal of the fourth does not count as a failure.
	for range 3 {
		take(c, "get_desktop_handoff", known("a"), true)
	}
	same(t, "the fourth look-up", c.Allowance("get_desktop_handoff", `{"subject":`+known("a")+`}`), badHandoff+
		state("get_desktop_handoff/failures", true, 5, 5, "0", "0")+","+state("get_desktop_handoff/lookups", false, 3, 0, "300", "300")+"]}")
	same(t, "another code", remaining(c, "get_desktop_handoff", known("b")), "true failures=5 lookups=3")
	// Failures of one operation also block the other, counted from the latest.
	for i := range 5 {
		operation := []string{"get_desktop_handoff", "complete_desktop_handoff"}[i%2]
		same(t, operation, c.Allowance(operation, `{"action":"fail","subject":{`+at+`}}`),
			accepted+state(operation+"/failures", true, 5, 4-i, "0", "900")+"]}")
		c.Clock.Advance(time.Minute)
	}
	blocked := state("complete_desktop_handoff/failures", false, 5, 0, "840", "840") + "]}"
	same(t, "blocked", c.Allowance("complete_desktop_handoff", `{"subject":{`+at+`}}`), badHandoff+blocked)
	same(t, "a look", c.Allowance("complete_desktop_handoff", `{"action":"peek","subject":{`+at+`}}`), badHandoff+blocked)
	take(c, "get_desktop_handoff", known("b"), false)
	same(t, "nothing was spent", remaining(c, "get_desktop_handoff", known("b")), "false failures=0 lookups=3")
	// The exact address counts.
	take(c, "get_desktop_handoff", `{"code":"b","ip":"2001:db8::2"}`, true)
	// A failure during the block extends it.
	c.Clock.Advance(10 * time.Minute)
	same(t, "said while blocked", c.Allowance("get_desktop_handoff", `{"action":"fail","subject":{`+at+`}}`), badHandoff+
		state("get_desktop_handoff/failures", false, 5, 0, "900", "900")+"]}")
	c.Clock.Advance(15*time.Minute - time.Millisecond)
	take(c, "complete_desktop_handoff", `{`+at+`}`, false)
	c.Clock.Advance(time.Millisecond)
	take(c, "complete_desktop_handoff", `{`+at+`}`, true)
	same(t, "forgotten", remaining(c, "complete_desktop_handoff", `{`+at+`}`), "true failures=5")
	act(c, "complete_desktop_handoff", "fail", `{`+at+`}`)
	act(c, "get_desktop_handoff", "reset", `{`+at+`}`)
	same(t, "reset", remaining(c, "complete_desktop_handoff", `{`+at+`}`), "true failures=5")
}

func TestIPAuthorizationIsResentOnce(t *testing.T) {
	t.Parallel()
	c := one(t)
	const ticket = `{"ticket":"t"}`
	resend := func() string { return c.Allowance("resend_ip_authorization", `{"subject":`+ticket+`}`) }
	act(c, "resend_ip_authorization", "issue", ticket)
	c.Clock.Advance(10_500 * time.Millisecond)
	cooldown := `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"20"},"body":{"code":"IP_AUTHORIZATION_RESEND_COOLDOWN",` +
		`"message":"The e-mail has only just been sent. Please wait a little before you ask for it again.","resend_available_in":20,"retry_after":20},` +
		`"effects":[],"degraded":false,"buckets":[` + state("resend_ip_authorization/used", true, 1, 1, "0", "0") + "," +
		state("resend_ip_authorization/issued", false, 1, 0, "19.5", "19.5") + "]}"
	for range 3 { // refused tries spend nothing
		same(t, "too early", resend(), cooldown)
	}
	c.Clock.Advance(19_500 * time.Millisecond)
	same(t, "when due", resend(), accepted+state("resend_ip_authorization/used", true, 1, 0, "0", "900")+","+
		state("resend_ip_authorization/issued", true, 1, 1, "0", "0")+"]}")
	used := `{"allowed":false,"reason":"bucket","status":400,"headers":{},"body":{"code":"IP_AUTHORIZATION_RESEND_LIMIT_EXCEEDED",` +
		`"message":"This e-mail has been sent again once already and will not be sent another time."},"effects":[],"degraded":false,"buckets":[%s]}`
	same(t, "a second one", resend(), fmt.Sprintf(used, state("resend_ip_authorization/used", false, 1, 0, "900", "900")))
	// The limit of one resend comes before the cooldown, also while that runs again.
	act(c, "resend_ip_authorization", "issue", ticket)
	same(t, "a second one, after another issue", resend(), fmt.Sprintf(used, state("resend_ip_authorization/used", false, 1, 0, "900", "900")))
	// Without an issue there is no wait. A later issue starts one.
	take(c, "resend_ip_authorization", `{"ticket":"u"}`, true)
	act(c, "resend_ip_authorization", "issue", `{"ticket":"v"}`)
	c.Clock.Advance(29 * time.Second)
	act(c, "resend_ip_authorization", "issue", `{"ticket":"v"}`)
	c.Clock.Advance(29 * time.Second)
	take(c, "resend_ip_authorization", `{"ticket":"v"}`, false)
	c.Clock.Advance(time.Second)
	take(c, "resend_ip_authorization", `{"ticket":"v"}`, true)
}

func TestReportsShareOneCounter(t *testing.T) {
	t.Parallel()
	c := one(t)
	report := func(reporter, channel, message, guild string) string {
		s := `{"reporter":"` + reporter + `","channel":"` + channel + `","message":"` + message + `"`
		if guild != "" {
			s += `,"guild":"` + guild + `"`
		}
		return s + "}"
	}
	for i := range 3 {
		take(c, "report_message", report("1", "c", fmt.Sprint("m", i), "g"), true)
	}
	// A refusal by the rule for channels does not spend units of the other rules.
	same(t, "by the channel", take(c, "report_message", report("1", "c", "m9", "g"), false).Buckets[1].Bucket, "report_message/channel")
	same(t, "after it", remaining(c, "report_message", report("1", "c", "m9", "g")), "false reporter=2 channel=0 message=20 guild=1")
	take(c, "report_message", report("1", "d", "m9", "g"), true)
	same(t, "by the guild", remaining(c, "report_message", report("1", "d", "m8", "g")), "false reporter=1 channel=2 message=20 guild=0")
	// The rule for guilds does not apply outside of one.
	same(t, "no guild", remaining(c, "report_message", report("1", "d", "m8", "")), "true reporter=1 channel=2 message=20")
	// Four operations share one counter.
	take(c, "report_user", `{"reporter":"1"}`, true)
	for _, operation := range []string{"report_message", "report_user", "report_guild", "create_dsa_report"} {
		same(t, operation, strings.Fields(remaining(c, operation, report("1", "x", "y", "z")))[1], "reporter=0")
	}
	// Reports of a message count across all reporters, including e-mail addresses.
	for i := range 20 {
		take(c, "report_message", report(fmt.Sprintf("r%d@example.org", i), "c", "m", ""), true)
	}
	same(t, "by the message", remaining(c, "report_message", report("R19@Example.org ", "c", "m", "")), "false reporter=4 channel=2 message=0")
}

func TestImposedDelaysRefusePhoneVerification(t *testing.T) {
	t.Parallel()
	c := one(t)
	of := func(account, phone string) string { return `{"account":"` + account + `","phone":"` + phone + `"}` }
	exceeded := func(scope, retry, limit, reset, after string) string {
		return `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"` + retry + `","X-RateLimit-Scope":"` + scope + `","X-RateLimit-Limit":"` + limit +
			`","X-RateLimit-Remaining":"0","X-RateLimit-Reset":"` + reset + `","X-RateLimit-Reset-After":"` + after + `"},"body":{"code":"PHONE_RATE_LIMIT_EXCEEDED",` +
			`"message":"Too many codes have been sent by phone. Please try again later.","global":false,"retry_after":` + retry + `},"effects":[],"degraded":false,"buckets":[`
	}
	quiet := func(rule string) string {
		return state("send_phone_verification/"+rule, true, 1, 1, "0", "0") + ","
	}
	for i := range 3 {
		take(c, "send_phone_verification", of(fmt.Sprint("a", i), "+491"), true)
	}
	same(t, "a fourth account", c.Allowance("send_phone_verification", `{"subject":`+of("a4", "+491")+`}`),
		exceeded("shared", "144000", "3", "1767657600", "432000")+quiet("provider_account")+quiet("provider_phone")+
			state("send_phone_verification/account", true, 3, 3, "0", "0")+","+state("send_phone_verification/phone", false, 3, 0, "144000", "432000")+"]}")

	impose := func(delay, subject string) {
		t.Helper()
		a := nodetest.Parse[nodetest.Decision](t, c.Allowance("send_phone_verification", `{"action":"impose","delay":"`+delay+`","subject":`+subject+`}`))
		if !a.Allowed {
			t.Errorf("impose: %+v", a)
		}
	}
	// The longest delay refuses, with its own scope, before any counter.
	impose("30s", `{"account":"b"}`)
	impose("45s", `{"phone":"+492"}`)
	imposed := func(rule, wait string) string {
		return state("send_phone_verification/"+rule, false, 1, 0, wait, wait)
	}
	same(t, "by number", c.Allowance("send_phone_verification", `{"subject":`+of("b", "+492")+`}`),
		exceeded("shared", "45", "1", "1767225645", "45")+imposed("provider_account", "30")+","+imposed("provider_phone", "45")+"]}")
	byAccount := exceeded("user", "30", "1", "1767225630", "30") + imposed("provider_account", "30")
	same(t, "by account", c.Allowance("send_phone_verification", `{"subject":`+of("b", "+493")+`}`), byAccount+"]}")
	// On a tie the first rule refuses. A shorter delay never replaces a longer one.
	impose("30s", `{"phone":"+493"}`)
	same(t, "a tie", c.Allowance("send_phone_verification", `{"subject":`+of("b", "+493")+`}`), byAccount+"]}")
	impose("1ms", of("b", "+492"))
	same(t, "not shortened", c.Allowance("send_phone_verification", `{"subject":`+of("b", "+493")+`}`), byAccount+"]}")
	c.Clock.Advance(30 * time.Second)
	take(c, "send_phone_verification", of("b", "+493"), true)
	same(t, "by number still", fmt.Sprint(take(c, "send_phone_verification", of("b", "+492"), false).Body["retry_after"]), "15")
	same(t, "nothing was spent", remaining(c, "send_phone_verification", of("b", "+492")), "false provider_account=1 provider_phone=0 account=2 phone=3")
	impose("366d", `{"account":"c"}`)
	same(t, "a year", fmt.Sprint(take(c, "send_phone_verification", of("c", "+494"), false).Headers["Retry-After"]), "31622400")
	act(c, "send_phone_verification", "reset", `{"account":"c"}`)
	take(c, "send_phone_verification", of("c", "+494"), true)
}

func TestRefusedOperationStartsNoCooldown(t *testing.T) {
	t.Parallel()
	c := three(t)
	of := func(account, ticket string) string {
		return `{"account":"` + account + `","ticket":"` + ticket + `"}`
	}
	// The old address has one cooldown. The new address has another one, which four operations
	// share.
	take(c, "start_email_change", of("1", "t"), true)
	take(c, "resend_original_email_code", of("1", "t"), false)
	take(c, "request_new_email", of("1", "t"), true)
	for _, operation := range []string{"request_new_email", "resend_new_email_code", "request_bounced_email_recovery", "resend_bounced_email_recovery"} {
		same(t, operation, remaining(c, operation, of("1", "t")), "false ticket=0 account=4")
	}
	c.Clock.Advance(30 * time.Second)
	take(c, "resend_original_email_code", of("1", "t"), true)
	take(c, "resend_original_email_code", of("1", "t"), false)
	// An operation starts its cooldowns only if all rules allow it.
	take(c, "start_email_change", of("1", "u"), true)
	take(c, "start_email_change", of("1", "v"), false)
	same(t, "the account refuses", take(c, "resend_original_email_code", of("1", "w"), false).Buckets[1].Bucket, "resend_original_email_code/account")
	same(t, "the ticket is not spent", remaining(c, "resend_original_email_code", of("2", "w")), "true ticket=1 account=3")
	same(t, "nor started", remaining(c, "resend_original_email_code", of("2", "v")), "true ticket=1 account=3")
	// Password tickets have one cooldown. Start and resend each have a counter for the account.
	take(c, "start_password_change", of("1", "t"), true)
	take(c, "resend_password_change_code", of("1", "t"), false)
	same(t, "password", remaining(c, "resend_password_change_code", of("1", "p")), "true ticket=1 account=3")
}

func TestLoginLimitsAddressesAndNetworks(t *testing.T) {
	t.Parallel()
	c := one(t)
	// Letter case and spaces do not matter.
	for _, email := range []string{"ann@example.org", " Ann@Example.org", "ANN@EXAMPLE.ORG\t"} {
		take(c, "request_password_recovery", fmt.Sprintf(`{"email":%q,"ip":"192.0.2.1"}`, email), true)
	}
	same(t, "recovery", remaining(c, "request_password_recovery", `{"email":"ann@example.org","ip":"192.0.2.1"}`), "true ip=17 email=2")
	for range 2 {
		take(c, "request_password_recovery", `{"email":"ann@example.org","ip":"192.0.2.2"}`, true)
	}
	a := take(c, "request_password_recovery", `{"email":"ann@example.org","ip":"192.0.2.3"}`, false)
	same(t, "by the address", fmt.Sprint(len(a.Buckets), a.Buckets[1].Bucket, a.Buckets[1].RetryAfter), "2request_password_recovery/email360")
	// A refusal spends no units.
	same(t, "others from there", remaining(c, "request_password_recovery", `{"email":"bob@example.org","ip":"192.0.2.3"}`), "true ip=20 email=5")
	// Logins count by e-mail address and by client address.
	for i := range 10 {
		take(c, "login_password", fmt.Sprintf(`{"email":"%d@example.org","ip":"2001:db8::%x"}`, i, i), true)
	}
	same(t, "one /64", remaining(c, "login_password", `{"email":"x@example.org","ip":"2001:DB8::ffff"}`), "false email=5 ip=0")
	same(t, "another", remaining(c, "login_password", `{"email":"x@example.org","ip":"2001:db8:0:1::1"}`), "true email=5 ip=10")
	// Registrations also count by network.
	for i := range 15 {
		take(c, "register", fmt.Sprintf(`{"email":"","ip":"198.51.100.%d"}`, i), true)
	}
	same(t, "one /24", remaining(c, "register", `{"ip":"198.51.100.99"}`), "false ip=3 subnet=0")
	same(t, "another", remaining(c, "register", `{"ip":"198.51.101.99"}`), "true ip=3 subnet=15")
}

func TestProfileFieldsChangeOnlySoOften(t *testing.T) {
	t.Parallel()
	c := one(t)
	for range 5 {
		take(c, "change_username", `{"account":"1"}`, true)
	}
	tooOften := func(path, wait string) string {
		return `{"allowed":false,"reason":"bucket","status":400,"headers":{},"body":{"code":"INVALID_FORM_BODY","message":"` + badForm + `","errors":[{"path":"` + path +
			`","message":"You have changed your username too often. Try again in ` + wait + `.","code":"USERNAME_CHANGED_TOO_MANY_TIMES"}]},"effects":[],"degraded":false,"buckets":[`
	}
	full := state("change_username/tag", false, 5, 0, "2160", "10800") + "]}"
	same(t, "too often", c.Allowance("change_username", `{"subject":{"account":"1","path":"username"}}`), tooOften("username", "36 minutes")+full)
	same(t, "the other field", c.Allowance("change_username", `{"subject":{"account":"1","path":"discriminator"}}`), tooOften("discriminator", "36 minutes")+full)
	c.Clock.Advance(2100*time.Second + 500*time.Millisecond)
	same(t, "in the last minute", c.Allowance("change_username", `{"subject":{"account":"1"}}`), tooOften("username", "1 minute")+
		state("change_username/tag", false, 5, 0, "59.5", "8699.5")+"]}")
	// An unchanged name is free, even if nothing is left.
	same(t, "unchanged", c.Allowance("change_username", `{"subject":{"account":"1","changed":false}}`), accepted+"]}")
	same(t, "a bot account by its owner", remaining(c, "change_bot_username", `{"account":"1"}`), "false tag=0")
	take(c, "change_voice_activity_sharing", `{"account":"1"}`, true)
	c.Clock.Advance(23*time.Hour + 59*time.Minute + 59*time.Second - 500*time.Millisecond)
	a := take(c, "change_voice_activity_sharing", `{"account":"1"}`, false)
	same(t, "seconds", fmt.Sprint(a.Body["errors"]), "[map[code:VOICE_ACTIVITY_SHARING_ON_COOLDOWN message:You have changed this setting only recently. Try again in 2 seconds. path:share_voice_activity]]")
}

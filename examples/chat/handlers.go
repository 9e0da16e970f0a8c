package main

import (
	"encoding/json"
	"log"
	"net"
	"net/http"
	"net/mail"

	weir "weir/clients/go"
)

// docs/built-in.md says what to send for each operation, under "What your API must send and do".
//
// In slow mode each interval has its own waits, so after a change of the interval everyone may send one message at once.
// If you set it back, the earlier waits apply again. reset ends the wait of one account, never those of a whole channel.
//
// The policy refuses a caller with neither account nor address even on routes that count nothing, and a peek reports
// the first bucket that refuses, as a take does. Both hold for any policy that has global and keyed_by: email.
//
// It differs from the published API in these ways:
//
//   - The admin routes are those of an earlier version of that API.
//   - The gateway, the media proxy and the upload relay have limits of their own, which weir omits.
//   - weir proxy and forward auth read no bodies, so they skip some buckets.
//   - weir adds refusals for operators' blocks, and optionally for its own failures.
//   - discord.py assumes fixed windows, and retries no 429 without Via, so it loses requests unless the buckets are
//     fixed.

const maxText = 254 // bytes that this API passes on to weir

func (a *api) logIn(w http.ResponseWriter, r *http.Request) {
	email := r.FormValue("email")
	if _, err := mail.ParseAddress(email); err != nil || len(email) > maxText {
		fail(w, http.StatusBadRequest, "INVALID_FORM_BODY")
		return
	}
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	if !a.allows(w, r, "login_password", weir.Subject{Email: email, IP: ip}) { // before the password is checked
		return
	}
	token, ok := a.db.logIn(email, r.FormValue("password"))
	if !ok {
		fail(w, http.StatusUnauthorized, "UNAUTHORIZED")
		return
	}
	reply(w, http.StatusOK, map[string]string{"token": token})
}

func (a *api) showUser(w http.ResponseWriter, _ *http.Request, u user) { reply(w, http.StatusOK, u) }

func (a *api) rename(w http.ResponseWriter, r *http.Request, u user) {
	name := r.FormValue("username")
	if name == "" {
		fail(w, http.StatusBadRequest, "INVALID_FORM_BODY")
		return
	}
	if a.allows(w, r, "change_username", weir.Subject{Account: u.ID, Changed: new(name != u.Username)}) {
		a.db.rename(token(r), name)
		reply(w, http.StatusOK, map[string]string{"username": name})
	}
}

func (a *api) sendMessage(w http.ResponseWriter, r *http.Request, u user) {
	id, content := r.PathValue("channel_id"), r.FormValue("content")
	c, exists := channels[id]
	sender := weir.Subject{Account: u.ID, Bot: u.Bot, Bypass: u.moderates, Channel: id, GuildChannel: &c.inGuild, Interval: &c.slowMode}
	switch {
	case !exists:
		fail(w, http.StatusNotFound, "UNKNOWN_CHANNEL")
	case content == "":
		fail(w, http.StatusBadRequest, "INVALID_FORM_BODY")
	case a.allows(w, r, "send_message", sender): // last, so that a rejected message costs nothing
		reply(w, http.StatusOK, map[string]string{"content": content})
	}
}

// allows asks weir about an operation. If that may not go ahead, it writes the response.
func (a *api) allows(w http.ResponseWriter, r *http.Request, operation string, subject weir.Subject) bool {
	language := r.Header.Get("Accept-Language")
	d, err := a.limits.Allowance(r.Context(), operation, weir.AllowanceRequest{Subject: subject, AcceptLanguage: language[:min(len(language), maxText)]})
	if err != nil {
		log.Print(err)
		fail(w, http.StatusInternalServerError, "INTERNAL_ERROR")
	} else if !d.Allowed {
		d.Refuse(w)
	}
	return d.Allowed
}

func (a *api) withUser(next func(http.ResponseWriter, *http.Request, user)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if u, ok := a.db.userOf(token(r)); ok {
			next(w, r, u)
		} else {
			fail(w, http.StatusUnauthorized, "UNAUTHORIZED")
		}
	}
}

func fail(w http.ResponseWriter, status int, code string) {
	reply(w, status, map[string]string{"code": code})
}

func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
}

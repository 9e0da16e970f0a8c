package proxy

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"weir/internal/apikey"
)

const (
	token      = "0123456789abcdef0123456789abcdef01234567"
	otherToken = "f123456789abcdef0123456789abcdef01234567"
)

func basic(credentials string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
}

func startKeyed(t *testing.T, flag string) *site {
	return startSite(t, keyedBy("key"), serve(t, ok), withHeaders(t, "key=Authorization"), func(c *Config) {
		var err error
		c.Basic, err = ParseBasic(flag)
		must(t, err)
	})
}

// statusAndKey returns the status of a request, and the hash that its answer names.
func (s *site) statusAndKey(header string) string {
	resp, _ := s.open("GET /", header).answer()
	return fmt.Sprint(resp.StatusCode, resp.Header[keyHeader])
}

func TestBasicCountsByAddressByDefault(t *testing.T) {
	t.Parallel()
	s := startKeyed(t, "")
	same(t, "a password", s.statusAndKey(basic("bob:hunter2")), "200 []")
	same(t, "another", s.statusAndKey(strings.Replace(basic("ann:x"), "Basic ", "bASIC \t", 1)), "429 []")
	same(t, "no header", s.statusAndKey("Accept: */*"), "429 []")
	same(t, "a token", s.statusAndKey("Authorization: Bearer secret"), "200 []")
	same(t, "its refusal", s.statusAndKey("Authorization: Bearer secret"), "429 [2bb80d537b1da3e38bd30361aa855686]")
	same(t, "lines in the log", strings.Count(s.logged.String(), "Basic credentials count by their address"), 1)
}

func TestKeyInBasicHasTheCountOfItsBearerToken(t *testing.T) {
	t.Parallel()
	s := startKeyed(t, "[0-9a-f]{40}|key_[a-z ]*")
	same(t, "bearer", s.statusAndKey("Authorization: Bearer "+token), "200 []")
	same(t, "the address", s.statusAndKey("Accept: */*"), "200 []")
	refused := "429 [" + apikey.Hash(token) + "]"
	for header, want := range map[string]string{
		basic("ann:" + token):                       refused,
		basic("x:" + token + " "):                   refused,
		basic(token + ":"):                          refused,
		basic(token + ":x-oauth-basic"):             refused,
		basic(token + ":" + token):                  refused,
		basic(token):                                refused,
		strings.TrimRight(basic("ann:"+token), "="): refused,
		basic("ann:" + otherToken):                  "200 []",
		basic("bob:hunter2"):                        "429 []",
		basic("bob:" + token + "0"):                 "429 []",
		basic("bob:my key_a"):                       "429 []",
		basic("bob:key_a b"):                        "429 []",
		basic(token + ":" + otherToken):             "400 []",
		strings.Replace(basic(token), "M", "!M", 1): "400 []",
	} {
		same(t, header, s.statusAndKey(header), want)
	}
}

func TestWholeBasicIsOneKey(t *testing.T) {
	t.Parallel()
	s := startKeyed(t, "whole")
	same(t, "first", s.statusAndKey(basic("id:secret")), "200 []")
	same(t, "again", s.statusAndKey(basic("id:secret")), "429 ["+apikey.Hash("aWQ6c2VjcmV0")+"]")
	same(t, "another name", s.statusAndKey(basic("other:secret")), "200 []")
	same(t, "log", s.logged.String(), "")
}

package webhook

import (
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCausesOmitTheURL(t *testing.T) {
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/moved":
			http.Redirect(w, r, "/", http.StatusTemporaryRedirect)
		case "/echo":
			conn, _, _ := http.NewResponseController(w).Hijack()
			io.WriteString(conn, r.RequestURI+"\r\n")
			conn.Close()
		}
	})
	plain, secure := httptest.NewServer(handler), httptest.NewUnstartedServer(handler)
	defer plain.Close()
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	for url, want := range map[string]string{
		plain.URL + "/moved": "status 307, a redirect, which weir does not follow",
		plain.URL + "/echo":  "the connection ended without a valid answer",
		secure.URL:           "the certificate has expired, is for another host, or is from an unknown CA",
		strings.Replace(plain.URL, "http", "https", 1): "the URL has https, but the receiver answers without TLS",
	} {
		s := New(Config{URL: url + "?token=secret", Log: slog.New(slog.DiscardHandler)})
		if got := s.post(t.Context(), &event{id: "a"}); got == nil || got.cause != want {
			t.Errorf("%s: got %v, want %s", url, got, want)
		}
		s.Close(t.Context())
	}
}

func TestValidateURLQuotesNothing(t *testing.T) {
	for url, valid := range map[string]bool{
		"https://u:secret@a.invalid:8443/secret?secret": true, "HTTP://[::1]/secret": true,
		"a.invalid/secret": false, "ftp://secret": false, "https:///secret": false, "https://u:secret%@a": false, "http://a:99999/secret": false,
	} {
		if err := ValidateURL(url); (err == nil) != valid || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

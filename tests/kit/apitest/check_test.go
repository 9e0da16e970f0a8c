package apitest

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

const (
	question = `{"route":"POST /export","caller":{"account":"1001"}}`
	decision = `{"allowed":true,"headers":{},"effects":[],"degraded":false,"buckets":[` +
		`{"bucket":"export","allowed":true,"limit":1,"remaining":0,"retry_after":0,"reset_after":10}]}`
	refusal = `{"allowed":false,"reason":"bucket","status":429,"headers":{"Retry-After":"10"},` +
		`"body":{"code":"RATE_LIMITED","message":"Wait.","global":false,"retry_after":10},"effects":[],"degraded":false,"buckets":[]}`
	unknown = `{"type":"about:blank","title":"Bad Request","status":400,"detail":"unknown member","field":"colour"}`
	unready = `{"type":"about:blank","title":"Service Unavailable","status":503,"detail":"this node is not ready to decide"}`
)

// answered returns a call for a decision.
func answered(status int, answer string, headers ...string) Call {
	c := Call{Method: "POST", Path: "/v1/decide", Body: []byte(question), Status: status, Answer: []byte(answer), Header: http.Header{}}
	c.Header.Set("Content-Type", "application/problem+json")
	if status == http.StatusOK {
		c.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		c.Header.Set(headers[i], headers[i+1])
	}
	return c
}

func asking(body string, c Call) Call {
	c.Body = []byte(body)
	return c
}

func TestCheckFindsDifferences(t *testing.T) {
	d, err := Read([]byte(description(t)))
	if err != nil {
		t.Fatal(err)
	}
	colourful := strings.Replace(question, "{", `{"colour":"red",`, 1)
	for _, tt := range []struct {
		what string
		call Call
		want string // in the error; empty: there is none
	}{
		{"a decision", answered(200, decision), ""},
		{"two", asking("["+question+","+question+"]", answered(200, "["+decision+","+decision+"]")), ""},
		{"a member with the value null", asking(strings.Replace(question, "{", `{"email":null,`, 1), answered(200, decision)), ""},
		{"one of two is wrong", asking("["+question+","+colourful+"]", answered(200, "["+decision+`,{"error":`+unknown+"}]")), ""},
		{"an unknown member", asking(colourful, answered(400, unknown)), ""},
		{"not ready", answered(503, unready, "Retry-After", "1"), ""},

		{"a member too many", answered(200, strings.Replace(decision, "{", `{"colour":"red",`, 1)), "additional properties 'colour' not allowed"},
		{"a member too many, deep down", answered(200, strings.Replace(decision, `"limit":1`, `"limit":1,"most":1`, 1)), "additional properties 'most' not allowed"},
		{"a missing member", answered(200, strings.Replace(decision, `"degraded":false,`, "", 1)), "missing property 'degraded'"},
		{"a missing member in the second", answered(200, "["+decision+","+strings.Replace(decision, `"limit":1,`, "", 1)+"]"), "missing property 'limit'"},
		{"a refusal without status", answered(200, strings.Replace(decision, "true", "false", 1)), "missing properties 'reason', 'status', 'body'"},
		{"an allowed answer with a status", answered(200, strings.Replace(decision, "{", `{"status":429,`, 1)), "'/status'"},
		{"an allowed answer with effects", answered(200, strings.Replace(decision, `"effects":[]`, `"effects":["revoke_session"]`, 1)), "'/effects'"},
		{"a 429", answered(200, refusal), ""},
		{"a 429 with the body of a 403", answered(200, strings.Replace(refusal, "RATE_LIMITED", "FORBIDDEN", 1)), "'/body/code'"},
		{"a 429 without delay", answered(200, strings.Replace(refusal, `,"retry_after":10},"effects"`, `},"effects"`, 1)), "missing property 'retry_after'"},
		{"a 403 with the body of a 429", answered(200, strings.Replace(refusal, `"status":429`, `"status":403`, 1)), "'/body/code'"},
		{"an unknown header in a decision", answered(200, strings.Replace(refusal, "Retry-After", "Retry", 1)), "'Retry'"},
		{"a header in a decision with a text instead of a number", answered(200, strings.Replace(refusal, `"10"`, `"soon"`, 1)), "'soon' does not match pattern"},
		{"another type", answered(200, strings.Replace(decision, `"remaining":0`, `"remaining":"0"`, 1)), "got string, want integer"},
		{"another constant", answered(200, strings.Replace(decision, `"limit":1`, `"limit":1,"never":false`, 1)), "value must be true"},
		{"no JSON", answered(200, decision[1:]), "invalid character"},
		{"another status", answered(418, unready), "there is no answer 418"},
		{"another content type", answered(200, decision, "Content-Type", "text/html"), "there is no content text/html"},
		{"a header too many", answered(200, decision, "X-Colour", "red"), "there is no header X-Colour"},
		{"a missing header", answered(503, unready), "the header Retry-After is missing"},
		{"a header with a text instead of a number", answered(503, unready, "Retry-After", "soon"), "got string, want integer"},
		{"accepted against the schema", asking(colourful, answered(200, decision)), "the request was accepted"},
		{"refused against the schema", answered(400, unknown), "the request fits its schema"},
		{"an unknown path", Call{Method: "GET", Path: "/v2/decide", Status: 200}, "there is no such operation"},
		{"an unknown method", Call{Method: "GET", Path: "/v1/decide", Status: 405, Answer: []byte("{}")}, "missing properties 'type'"},
	} {
		err := d.Check(tt.call)
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: %v, want %q", tt.what, err, tt.want)
		}
	}
}

// The client gets every answer unchanged.
func TestTransportReportsDifferences(t *testing.T) {
	d, err := Read([]byte(description(t)))
	if err != nil {
		t.Fatal(err)
	}
	answer := "ok\n"
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer == "" {
			w.Header().Set("Content-Length", "3")
		}
		io.WriteString(w, answer)
	}))
	defer node.Close()
	var reported []error
	client := &http.Client{Transport: &Transport{Next: http.DefaultTransport, Document: d, Report: func(err error) { reported = append(reported, err) }}}
	defer client.CloseIdleConnections()
	ask := func() (string, error) {
		resp, err := client.Get(node.URL + "/healthz")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		return string(body), err
	}
	if body, err := ask(); body != "ok\n" || err != nil || len(reported) != 0 {
		t.Errorf("%q %v, reported %v", body, err, reported)
	}
	answer = "so so\n"
	if body, err := ask(); body != "so so\n" || err != nil || len(reported) != 1 {
		t.Errorf("%q %v, reported %v", body, err, reported)
	}
	answer = "" // and the connection breaks off
	if _, err := ask(); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a broken answer: %v", err)
	}
}

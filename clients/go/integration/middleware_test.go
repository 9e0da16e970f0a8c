package integration_test

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

// middlewareScenario is a scenario of the section middleware. Its file explains the fields.
type middlewareScenario struct {
	Name, Prefix, Unavailable string
	CORS                      bool
	SlowReleases              bool `json:"slow_releases"`
	Steps                     []step
}

type step struct {
	Send, Start, Do       string
	Headers               map[string]string
	Body                  string
	Preflight, Eventually bool
	Times                 int

	Status      int
	Ran         *bool
	Text        *string
	JSON        any
	Has         map[string]string
	Hides, Logs []string
}

const upload = "POST /upload"

// middlewareSection is the section middleware of scenarios.json.
type middlewareSection struct {
	Policy    json.RawMessage
	Scenarios []middlewareScenario
	Spellings []struct {
		First, Then string
		Status      int
	}
}

func readMiddlewareSection(t *testing.T) middlewareSection {
	var file struct{ Middleware middlewareSection }
	text, err := os.ReadFile("../../scenarios.json")
	if err = cmp.Or(err, json.Unmarshal(text, &file)); err != nil {
		t.Fatal(err)
	}
	if len(file.Middleware.Scenarios) == 0 || len(file.Middleware.Spellings) == 0 {
		t.Fatal("no scenarios or no spellings")
	}
	return file.Middleware
}

func TestMiddlewareScenarios(t *testing.T) {
	section := readMiddlewareSection(t)
	node, stop := startNode(string(section.Policy))
	defer stop()
	for i, s := range section.Scenarios {
		for j, way := range []string{"by pattern", "by path"} {
			t.Run(s.Name+", "+way, func(t *testing.T) {
				startApplication(t, s, node, fmt.Sprintf("10.0.%d.%d", j, i), way == "by path").play(t, s.Steps)
			})
		}
	}
}

func TestNoSpellingHidesRoute(t *testing.T) {
	section := readMiddlewareSection(t)
	node, stop := startNode(string(section.Policy))
	defer stop()
	for i, row := range section.Spellings {
		t.Run(row.Then, func(t *testing.T) {
			app := startApplication(t, middlewareScenario{}, node, fmt.Sprintf("10.0.0.%d", i), true)
			app.play(t, []step{{Send: row.First}, {Send: row.Then, Status: row.Status}})
		})
	}
}

func (a *application) play(t *testing.T, steps []step) {
	var open *exchange
	var served *http.Request
	for _, s := range steps {
		switch {
		case s.Start != "":
			for len(a.begun) > 0 { // of send steps
				<-a.begun
			}
			open, served = a.send(t, s), <-a.begun
			if s.Start != "GET /slow" && s.Start != upload {
				open.readHead()
			}
		case s.Do == "disconnect":
			open.conn.Close()
			open = nil
			<-served.Context().Done()
		case s.Do == "finish":
			a.finish <- struct{}{}
			if open != nil {
				open.read()
			}
		default:
			for range max(s.Times, 1) {
				a.expect(t, s)
			}
		}
	}
}

// expect makes the request of a send step, and checks the response.
func (a *application) expect(t *testing.T, s step) {
	runs := a.runs.Load()
	resp, body := a.send(t, s).read()
	for end := time.Now().Add(time.Minute); s.Eventually && resp.StatusCode != s.Status && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
		resp, body = a.send(t, s).read()
	}
	check := func(what string, got, want any) {
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %s: got %v, want %v", s.Send, what, got, want)
		}
	}
	check("status", resp.StatusCode, cmp.Or(s.Status, resp.StatusCode))
	if s.Ran != nil {
		check("a handler ran", a.runs.Load() > runs, *s.Ran)
	}
	if s.Text != nil {
		check("body", body, *s.Text)
	}
	if s.JSON != nil {
		var got any
		check("error", json.Unmarshal([]byte(body), &got), nil)
		check("body", got, s.JSON)
	}
	for name, want := range s.Has {
		check(name, resp.Header.Get(name), want)
	}
	for _, text := range s.Hides {
		check("shows "+text, strings.Contains(fmt.Sprint(resp.Header, body), text), false)
	}
	for _, text := range s.Logs {
		check("logs "+text, strings.Contains(a.log.String(), text), true)
	}
}

// exchange is a request on a connection of its own.
type exchange struct {
	t      *testing.T
	conn   net.Conn
	method string
	resp   *http.Response
}

// send writes a request by hand, because net/http would rewrite odd paths.
func (a *application) send(t *testing.T, s step) *exchange {
	conn, err := net.Dial("tcp", a.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	line := strings.Replace(s.Send+s.Start, "{long}", strings.Repeat("a", 20_000), 1)
	line = strings.Replace(line, "{letters}", strings.Repeat("a", 300), 1)
	length := len(s.Body)
	if s.Start == upload {
		s.Body = "a"
		length = 2
	}
	head := fmt.Sprintf("%s HTTP/1.1\r\nHost: api\r\nContent-Length: %d\r\n", line, length)
	if s.Preflight {
		head += "Origin: https://app.example\r\nAccess-Control-Request-Method: POST\r\n"
	}
	for name, value := range s.Headers {
		head += name + ": " + value + "\r\n"
	}
	if _, err := io.WriteString(conn, head+"\r\n"+s.Body); err != nil {
		t.Fatal(err)
	}
	return &exchange{t: t, conn: conn, method: strings.Fields(line)[0]}
}

func (e *exchange) readHead() {
	var err error
	if e.resp, err = http.ReadResponse(bufio.NewReader(e.conn), &http.Request{Method: e.method}); err != nil {
		e.t.Fatal(err)
	}
}

// read reads the rest of the response, and returns it with the first KiB of its body.
func (e *exchange) read() (*http.Response, string) {
	defer e.conn.Close()
	if e.resp == nil {
		e.readHead()
	}
	body, err := io.ReadAll(io.LimitReader(e.resp.Body, 1<<10))
	if _, rest := io.Copy(io.Discard, e.resp.Body); err != nil || rest != nil {
		e.t.Fatal(err, rest)
	}
	return e.resp, string(body)
}

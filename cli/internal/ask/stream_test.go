package ask

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/tests/kit/fabric"
)

func TestStreamGivesUpOnlyWithoutProgress(t *testing.T) {
	const pause = 50 * time.Second
	interim := func(w http.ResponseWriter) { w.WriteHeader(http.StatusProcessing) }
	oneByte := func(w http.ResponseWriter) {
		io.WriteString(w, "x")
		http.NewResponseController(w).Flush()
	}
	const gaveUp = "no progress within 1m0s; --timeout can allow more after 2m40s"
	for _, c := range []struct {
		name   string
		step   func(http.ResponseWriter) // the node does this three times, with pauses
		hangs  bool                      // after that
		output time.Duration             // how long the command is busy before it reads
		want   string
	}{
		{"a slow restore", interim, false, 0, "<nil> after 2m30s"},
		{"a restore that hangs", interim, true, 0, gaveUp},
		{"a slow backup", oneByte, false, 0, "<nil> after 2m30s"},
		{"a backup that hangs", oneByte, true, 0, gaveUp},
		{"a slow pipe", oneByte, false, 2 * time.Minute, "<nil> after 2m30s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := fabric.New()
			node := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				for range 3 {
					c.step(w)
					time.Sleep(pause)
				}
				if c.hangs {
					<-r.Context().Done()
				}
			})}
			go node.Serve(network.Listen("node:80"))
			defer node.Close()
			dial := func(ctx context.Context, _, address string) (net.Conn, error) {
				return network.Dialer("command")(ctx, address)
			}
			client := &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
			req, _ := http.NewRequest(http.MethodPost, "http://node", strings.NewReader("file"))
			began := time.Now()
			err := new(AdminPort).follow(client, req, func(body io.Reader) error {
				body.Read(make([]byte, 1))
				time.Sleep(c.output)
				_, err := io.Copy(io.Discard, body)
				return err
			})
			if got := fmt.Sprint(err, " after ", time.Since(began)); got != c.want {
				t.Errorf("%s: got %s, want %s", c.name, got, c.want)
			}
		})
	}
}

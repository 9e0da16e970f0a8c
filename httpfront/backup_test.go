package httpfront

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/storage/backupfile"
	"weir/tests/kit/apitest"
)

// restores sends a node its own backup, and returns the answers to a check and to a wrong confirmation.
func (n *node) restores(headers ...string) (checked, refused apitest.Reply) {
	file := n.sendAs("GET", n.admin+"/v1/backup", "", headers...).Body
	headers = append(headers, "Content-Type", "application/octet-stream")
	return n.sendAs("POST", n.admin+"/v1/restore", file, headers...), n.sendAs("POST", n.admin+"/v1/restore?confirm=x", file, headers...)
}

func TestRestoreOnlyChecksUntilItIsConfirmed(t *testing.T) {
	n := start(t, setup{rules: oneBucket})
	checked, refused := n.restores()
	same(t, "the check", strings.Contains(checked.Body, `"restored":false`), true)
	same(t, "another backup", refused.Status, 409)
	for target, status := range map[string]int{"/v1/restore": 400, "/v1/restore?dry_run=true": 400} {
		same(t, target, n.sendAs("POST", n.admin+target, "weir backup 1\n", "Content-Type", "application/octet-stream").Status, status)
	}
	same(t, "a type that any page may post", n.sendAs("POST", n.admin+"/v1/restore", "", "Content-Type", "text/plain").Status, 415)
	same(t, "bytes elsewhere", n.sendAs("POST", n.admin+"/v1/dismiss", "{}", "Content-Type", "application/octet-stream").Status, 415)
	n.front.ready.Store(false)
	same(t, "a node that joins", n.send("GET", n.admin+"/v1/backup", "").Status, 503)
}

// slowPair starts two nodes. Messages between them take a while once slow is set, as on a starved machine.
func (w *world) slowPair() (n *node, slow *atomic.Bool) {
	slow = new(atomic.Bool)
	usual := w.net.Delay
	w.net.Delay = func(from, to string) time.Duration {
		if slow.Load() {
			return 10 * usual(from, to)
		}
		return usual(from, to)
	}
	n, _ = w.pair(oneBucket)
	return n, slow
}

// callAdmin writes a request to the admin port, and returns the connection for reading.
func (n *node) callAdmin(line, headers, body string) *bufio.Reader {
	conn, err := n.network.Dialer(caller)(n.t.Context(), n.admin)
	same(n.t, "dialing", err, nil)
	n.t.Cleanup(func() { conn.Close() })
	_, err = fmt.Fprintf(conn, "%s\r\nHost: localhost\r\n%sContent-Length: %d\r\n\r\n%s", line, headers, len(body), body)
	same(n.t, "writing", err, nil)
	return bufio.NewReader(conn)
}

// watchBackup reads a backup, and returns the longest time for which the node was silent.
func (n *node) watchBackup() (longest time.Duration) {
	last := time.Now()
	resp, err := http.ReadResponse(n.callAdmin("GET /v1/backup HTTP/1.1", "", ""), nil)
	same(n.t, "error", err, nil)
	var file bytes.Buffer
	for piece := make([]byte, 4096); err == nil; {
		var size int
		size, err = resp.Body.Read(piece)
		file.Write(piece[:size])
		longest = max(longest, time.Since(last))
		last = time.Now()
	}
	_, _, err = backupfile.Verify(&file, nil)
	same(n.t, "the file", err, nil)
	return longest
}

func TestBackupSendsEachPartitionAtOnce(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, slow := w.slowPair()
		slow.Store(true)
		if silence := n.watchBackup(); silence > 200*time.Millisecond {
			t.Errorf("the node was silent for %s, although a partition takes 20 ms", silence)
		}
	})
}

func TestBackupShowsProgressWhileItWaitsForHolders(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, _ := w.pair(oneBucket)
		w.net.Cut("n1", "n2")
		time.Sleep(time.Second)
		if silence := n.watchBackup(); silence > 8*time.Second {
			t.Errorf("the node was silent for %s, although it went on asking", silence)
		}
	})
}

func TestRestoreReportsProgressOnRequest(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, slow := w.slowPair()
		file := n.send("GET", n.admin+"/v1/backup", "").Body
		slow.Store(true)
		const binary, prefer = "Content-Type: application/octet-stream\r\n", "Prefer: processing\r\n"
		asked := n.callAdmin("POST /v1/restore HTTP/1.1", binary+prefer, file)
		unasked := n.callAdmin("POST /v1/restore HTTP/1.1", binary, file)
		early := n.callAdmin("POST /v1/restore HTTP/1.0", binary+prefer, file)
		statuses := func(from *bufio.Reader) (all string) {
			for !strings.HasSuffix(all, "200") {
				resp, err := http.ReadResponse(from, nil)
				if err != nil {
					return all + " " + err.Error()
				}
				all += fmt.Sprint(" ", resp.StatusCode)
			}
			return all
		}
		same(t, "on request", statuses(asked), " 102 102 200")
		same(t, "by default", statuses(unasked), " 200")
		same(t, "with HTTP/1.0", statuses(early), " 200")
	})
}

package admin_test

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
)

func TestRestoreOnlyChecksUntilItIsConfirmed(t *testing.T) {
	n := start(t, setup{Rules: oneBucket})
	checked, refused := n.Restores()
	same(t, "the check", strings.Contains(checked.Body, `"restored":false`), true)
	same(t, "another backup", refused.Status, 409)
	for target, status := range map[string]int{"/v1/restore": 400, "/v1/restore?dry_run=true": 400} {
		same(t, target, n.SendAs("POST", n.Admin+target, "weir backup 1\n", "Content-Type", "application/octet-stream").Status, status)
	}
	same(t, "a type that any page may post", n.SendAs("POST", n.Admin+"/v1/restore", "", "Content-Type", "text/plain").Status, 415)
	same(t, "bytes elsewhere", n.SendAs("POST", n.Admin+"/v1/dismiss", "{}", "Content-Type", "application/octet-stream").Status, 415)
	n = start(t, setup{Rules: oneBucket, NotReady: true})
	same(t, "a node that joins", n.Send("GET", n.Admin+"/v1/backup", "").Status, 503)
}

// slowPair starts two nodes. Messages between them take a while once slow is set, as on a starved machine.
func slowPair(w *world) (n *node, slow *atomic.Bool) {
	slow = new(atomic.Bool)
	usual := w.Net.Delay
	w.Net.Delay = func(from, to string) time.Duration {
		if slow.Load() {
			return 10 * usual(from, to)
		}
		return usual(from, to)
	}
	n, _ = w.Pair(oneBucket)
	return n, slow
}

// callAdmin writes a request to the admin port, and returns the connection for reading.
func callAdmin(n *node, line, headers, body string) *bufio.Reader {
	conn, err := n.Network.Dialer(caller)(n.T.Context(), n.Admin)
	same(n.T, "dialing", err, nil)
	n.T.Cleanup(func() { conn.Close() })
	_, err = fmt.Fprintf(conn, "%s\r\nHost: localhost\r\n%sContent-Length: %d\r\n\r\n%s", line, headers, len(body), body)
	same(n.T, "writing", err, nil)
	return bufio.NewReader(conn)
}

// watchBackup reads a backup, and returns the longest time for which the node was silent.
func watchBackup(n *node) (longest time.Duration) {
	last := time.Now()
	resp, err := http.ReadResponse(callAdmin(n, "GET /v1/backup HTTP/1.1", "", ""), nil)
	same(n.T, "error", err, nil)
	var file bytes.Buffer
	for piece := make([]byte, 4096); err == nil; {
		var size int
		size, err = resp.Body.Read(piece)
		file.Write(piece[:size])
		longest = max(longest, time.Since(last))
		last = time.Now()
	}
	_, _, err = backupfile.Verify(&file, nil)
	same(n.T, "the file", err, nil)
	return longest
}

func TestBackupSendsEachPartitionAtOnce(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, slow := slowPair(w)
		slow.Store(true)
		if silence := watchBackup(n); silence > 200*time.Millisecond {
			t.Errorf("the node was silent for %s, although a partition takes 20 ms", silence)
		}
	})
}

func TestBackupShowsProgressWhileItWaitsForHolders(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, _ := w.Pair(oneBucket)
		w.Net.Cut("n1", "n2")
		time.Sleep(time.Second)
		if silence := watchBackup(n); silence > 8*time.Second {
			t.Errorf("the node was silent for %s, although it went on asking", silence)
		}
	})
}

func TestRestoreReportsProgressOnRequest(t *testing.T) {
	virtually(t, func(t *testing.T, w *world) {
		n, slow := slowPair(w)
		file := n.Send("GET", n.Admin+"/v1/backup", "").Body
		slow.Store(true)
		const binary, prefer = "Content-Type: application/octet-stream\r\n", "Prefer: processing\r\n"
		asked := callAdmin(n, "POST /v1/restore HTTP/1.1", binary+prefer, file)
		unasked := callAdmin(n, "POST /v1/restore HTTP/1.1", binary, file)
		early := callAdmin(n, "POST /v1/restore HTTP/1.0", binary+prefer, file)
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

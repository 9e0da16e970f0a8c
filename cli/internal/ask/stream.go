package ask

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strings"
	"time"

	"weir/internal/storage/backupfile"
)

// streamTimeout is how long a node may make no progress during a backup or a restore, unless --timeout allows more.
const streamTimeout = time.Minute

// stream sends a request to the admin port, with GET if body is nil, and passes the body of the answer to read.
// The call may take any time, as long as the node makes progress.
func (p *AdminPort) stream(path string, body io.Reader, read func(io.Reader) error) error {
	if err := p.load(); err != nil {
		return err
	}
	address, err := p.choose(p.Admin)
	if err != nil {
		return err
	}
	node, err := p.locate(address)
	if err != nil {
		return err
	}
	client := p.client(node)
	client.Timeout = 0

	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	path, query, _ := strings.Cut(path, "?")
	target := node.JoinPath(path)
	target.RawQuery = query
	req, err := http.NewRequest(method, target.String(), body)
	if err != nil {
		return err
	}
	if body != nil {
		req.Header.Set("Content-Type", backupfile.MediaType)
		req.Header.Set("Prefer", backupfile.PreferProgress)
		req.Header.Set("Expect", "100-continue") // otherwise a refusal could get lost in the upload
		client.Transport.(*http.Transport).ExpectContinueTimeout = time.Second
	}
	if err := p.authorize(req, "admin"); err != nil {
		return err
	}

	err = p.follow(client, req, read)
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %s", node.Redacted(), printable(err.Error()))
}

// follow sends a request, and passes the body of the answer to read. It gives up if the node makes no progress:
// it neither takes bytes nor sends any, not even an interim answer.
func (p *AdminPort) follow(client *http.Client, req *http.Request, read func(io.Reader) error) error {
	patience := max(p.Timeout, streamTimeout)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	idle := time.AfterFunc(patience, cancel)
	defer idle.Stop()
	flowing := func(int) { idle.Reset(patience) }

	req = req.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		Got1xxResponse: func(int, textproto.MIMEHeader) error {
			idle.Reset(patience)
			return nil
		},
	}))
	if req.Body != nil {
		req.Body = io.NopCloser(watchedReader{req.Body, flowing})
	}
	resp, err := client.Do(req)
	if err == nil && resp.StatusCode == http.StatusOK {
		defer resp.Body.Close()
		err = read(timedReader{resp.Body, idle, patience})
	} else if _, err = p.receive(resp, err); resp == nil {
		err = withProxy(p.explain(err, req.URL), req.URL)
	} else if err != errNotFound {
		err = withProxy(err, req.URL)
	}
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("no progress within %s; --timeout can allow more", patience)
	}
	return err
}

// timedReader runs a timer during each read. The time between reads, as for a slow pipe, is not the node's fault.
type timedReader struct {
	from  io.Reader
	timer *time.Timer
	limit time.Duration
}

func (r timedReader) Read(b []byte) (int, error) {
	r.timer.Reset(r.limit)
	defer r.timer.Stop()
	return r.from.Read(b)
}

// watchedReader reports the size of each read.
type watchedReader struct {
	from io.Reader
	read func(n int)
}

func (r watchedReader) Read(b []byte) (int, error) {
	n, err := r.from.Read(b)
	r.read(n)
	return n, err
}

// progressEvery is the time between two lines of progress.
const progressEvery = 2 * time.Second

// progress prints how far a command has come. Whole lines suit terminals and the logs of jobs alike.
type progress struct {
	to   io.Writer
	next time.Time
}

// show prints the first line at once, and then one every few seconds.
func (p *progress) show(line func() string) {
	if now := time.Now(); !now.Before(p.next) {
		p.next = now.Add(progressEvery)
		fmt.Fprintln(p.to, line())
	}
}

// byteSize returns a size such as 12.3 MB.
func byteSize(bytes int64) string {
	if bytes < 1e6 {
		return fmt.Sprintf("%d kB", (bytes+999)/1000)
	}
	return fmt.Sprintf("%.1f MB", float64(bytes)/1e6)
}

// printCauses prints warnings, and why a backup or a restore is incomplete.
func printCauses(stderr io.Writer, what string, warnings, incomplete []string) {
	for _, warning := range warnings {
		fmt.Fprintln(stderr, "weir: warning:", printable(warning))
	}
	for _, cause := range incomplete {
		fmt.Fprintf(stderr, "weir: the %s is incomplete: %s\n", what, printable(cause))
	}
}

package probe

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"weir/cli/internal/console"
	"weir/policy"
)

// Command is weir probe.
type Command struct {
	URL string `arg:"" optional:"" help:"URL of a limited route, as visitors reach it."`

	Expect int      `help:"The intended limit, or its burst if that is larger. It is a fault if more than twice as many requests are served within its window, or twice as many and no fixed window can have ended." placeholder:"N" env:"-"`
	Window string   `help:"The window of --expect, as in the policy. Without it, a second; a minute for an --expect below 10 with a method such as POST." placeholder:"DURATION" env:"-"`
	Max    int      `help:"Give up if so many requests are served: by default 2000 for GET and HEAD, else 100." placeholder:"N" env:"-"`
	Status []int    `help:"Statuses of a refusal." default:"429" placeholder:"STATUS" env:"-"`
	Served int      `help:"Status of a served request, if it looks like an error, such as 403 for a wrong password." placeholder:"STATUS" env:"-"`
	Other  []string `help:"Header of a second user, to see whether both share a count." sep:"none" placeholder:"HEADER" env:"-"`
	Yes    bool     `help:"Allow a host other than loopback, and a method other than GET and HEAD." env:"-"`

	CurlURL    string    `name:"url" help:"The URL, in place of the argument." group:"As in curl:" placeholder:"URL" env:"-"`
	Request    string    `short:"X" help:"Method: by default GET, or POST with -d." group:"As in curl:" placeholder:"METHOD" env:"-"`
	Header     []string  `short:"H" help:"Header, such as 'Authorization: Bearer TOKEN'." group:"As in curl:" sep:"none" placeholder:"HEADER" env:"-"`
	Data       bodyParts `short:"d" help:"Body, or @FILE. It is a form unless -H sets Content-Type." group:"As in curl:" sep:"none" placeholder:"DATA" env:"-"`
	DataRaw    bodyParts `help:"Body, in which @ has no meaning." group:"As in curl:" placeholder:"DATA" env:"-"`
	DataBinary bodyParts `help:"Body, or @FILE with its line breaks." group:"As in curl:" placeholder:"DATA" env:"-"`
	Cookie     []string  `short:"b" help:"Cookies, such as 'session=ann; theme=dark'." group:"As in curl:" sep:"none" placeholder:"COOKIES" env:"-"`
	Compressed bool      `help:"Compare the responses uncompressed: the probe then sends no Accept-Encoding." group:"As in curl:" env:"-"`
	CACert     string    `name:"cacert" help:"CAs to trust instead of this machine's, PEM." group:"As in curl:" placeholder:"FILE" env:"-"`
	MaxTime    float64   `short:"m" help:"Longest time for one request." default:"10" group:"As in curl:" placeholder:"SECONDS" env:"-"`

	JSON bool `help:"Print the report as JSON." group:"Output:" env:"-"`
}

// bodyParts are the values of a repeated flag. Unlike other values they may begin with a hyphen, as a multipart body does.
type bodyParts []string

// Decode implements kong.MapperValue.
func (b *bodyParts) Decode(ctx *kong.DecodeContext) error {
	token := ctx.Scan.Pop()
	if token.IsEOL() {
		return errors.New("the body is missing")
	}
	*b = append(*b, fmt.Sprint(token.Value))
	return nil
}

// Help implements kong.HelpProvider.
func (*Command) Help() string {
	return `It repeats one request until that is refused, and then sends it in disguises: with forged headers, other spellings of
the host and path, and other methods. The requests are real: they spend the limit, and can start a block. So use staging and a test
account.

Examples:

	# Test a limit of 100 requests a minute
	weir probe --expect 100 --window 1m http://127.0.0.1:3000/search

	# Test the limit on wrong passwords
	weir probe --yes --expect 5 --window 15m -d 'user=test&password=wrong' \
	    http://127.0.0.1:3000/login

Notes:

Exit status: 0 if the limit held, 1 for a fault, 2 if it could not tell.

The probe needs no node, token or policy. It calls only the URL's host, and follows no redirect.

It forges forwarding headers, X-Weir-*, User-Agent, Authorization and X-API-Key. Forged addresses are of 198.18.0.0/15 and 192.88.99.0/24, which no visitor has; X-Forwarded-For and Forwarded get from one to eight entries. It varies slashes, letter case and escapes, appends ;x, .json or a query, and /x after a script such as login.php, and tries HEAD for GET and method overrides. In the header Host, it varies the port, letter case and final dot. A finding with an innocent explanation, such as an answer from another handler, is a note, not a fault. With --other, it notes whether a second user shares the count.

Give --served 403 only if the application answers a wrong password with 403. That status can also mean a missing CSRF token, and such a request may be rejected before it is counted.

The disguises take about 150 further requests, and up to four times --max more if forged credentials are served.
To try method overrides, it also sends a POST as GET, and a PUT, PATCH or DELETE as POST.`
}

// Execute prints the report, and returns the exit status.
func (c *Command) Execute(stdout, stderr io.Writer) (status int, err error) {
	report, err := c.probe(stderr)
	if err != nil {
		return console.ExitUsage, err
	}
	if c.JSON {
		err = json.MarshalWrite(stdout, report)
		fmt.Fprintln(stdout)
	} else {
		_, err = fmt.Fprint(stdout, report)
	}
	if report.Verdict == Unsure {
		return console.ExitUsage, err
	}
	return console.ExitStatus(report.Verdict == OK, err)
}

func (c *Command) probe(stderr io.Writer) (*Report, error) {
	if (c.URL == "") == (c.CurlURL == "") {
		return nil, errors.New("give one URL; see weir help probe")
	}
	roots, err := c.readRoots()
	if err != nil {
		return nil, fmt.Errorf("--cacert: %w", err)
	}
	data, err := c.readData()
	if err != nil {
		return nil, err
	}
	headers, err := c.headers()
	if err != nil {
		return nil, err
	}
	var window time.Duration
	if c.Window != "" {
		if window, err = policy.ParseWindow(c.Window); err != nil {
			return nil, fmt.Errorf("--window: %w", err)
		}
	}
	progress := io.Discard
	if console.IsTerminal(stderr) {
		progress = stderr
	}
	defer fmt.Fprintf(progress, "\r%60s\r", "")
	return Run(context.Background(), Options{
		URL: cmp.Or(c.URL, c.CurlURL), Method: c.Request, Headers: headers, Data: data, Other: c.Other, Yes: c.Yes,
		Expect: c.Expect, Window: window, Max: c.Max, Refused: c.Status, Served: c.Served,
		Timeout:   time.Duration(c.MaxTime * float64(time.Second)),
		Transport: NewTransport(roots),
		Now:       time.Now,
		Sleep:     time.Sleep,
		Progress:  func(requests int, step string) { fmt.Fprintf(progress, "\rrequest %d: %-40s", requests, step) },
	})
}

// readRoots returns the CAs of --cacert, or nil for those of this machine.
func (c *Command) readRoots() (*x509.CertPool, error) {
	if c.CACert == "" {
		return nil, nil
	}
	pem, err := os.ReadFile(c.CACert)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s has no certificate in PEM", c.CACert)
	}
	return roots, nil
}

// headers returns the headers of -H, as -b and --compressed change them.
func (c *Command) headers() ([]string, error) {
	headers := slices.Clone(c.Header)
	if c.Compressed {
		headers = slices.DeleteFunc(headers, func(line string) bool { return strings.HasPrefix(strings.ToLower(line), "accept-encoding:") })
	}
	for _, cookies := range c.Cookie {
		if !strings.Contains(cookies, "=") {
			return nil, errors.New("-b needs cookies, such as 'session=ann'; a file of cookies is not supported")
		}
	}
	if len(c.Cookie) > 0 {
		headers = append(headers, "Cookie: "+strings.Join(c.Cookie, "; "))
	}
	return headers, nil
}

// readData returns the parts of the body. Like curl, it drops the line breaks of a file only for -d.
func (c *Command) readData() ([]string, error) {
	text, err := c.Data.read(strings.NewReplacer("\r", "", "\n", ""))
	if err != nil {
		return nil, fmt.Errorf("-d: %w", err)
	}
	binary, err := c.DataBinary.read(strings.NewReplacer())
	if err != nil {
		return nil, fmt.Errorf("--data-binary: %w", err)
	}
	return slices.Concat(text, c.DataRaw, binary), nil
}

// read replaces each @FILE with its filtered content.
func (b bodyParts) read(filter *strings.Replacer) (parts []string, err error) {
	for _, part := range b {
		if name, isFile := strings.CutPrefix(part, "@"); isFile {
			content, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			part = filter.Replace(string(content))
		}
		parts = append(parts, part)
	}
	return parts, nil
}

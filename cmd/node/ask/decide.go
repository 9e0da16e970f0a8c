package ask

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"weir/policy"
)

// Decide requests one decision and prints it. Its flags have the names of the members of
// POST /v1/decide, in the singular. The environment does not set them.
type Decide struct {
	Route  string            `help:"Route of the policy, such as 'GET /users/:id'." env:"-" placeholder:"ROUTE" group:"Request:"`
	Bucket []string          `help:"Bucket of the policy, instead of a route; repeatable." env:"-" sep:"none" placeholder:"NAME" group:"Request:"`
	Param  map[string]string `help:"Value of a placeholder; repeatable." env:"-" mapsep:"none" placeholder:"NAME=VALUE" group:"Request:"`
	When   []string          `help:"Condition that holds; repeatable." env:"-" sep:"none" placeholder:"CONDITION" group:"Request:"`
	Email  string            `help:"E-mail address, for buckets keyed by it." env:"-" placeholder:"ADDRESS" group:"Request:"`
	Peek   bool              `help:"Show the decision without taking anything." env:"-" group:"Request:"`

	Account     string   `help:"Account of the caller." env:"-" placeholder:"ID" group:"Caller:"`
	Credential  *string  `help:"session, bot, bearer or admin_api_key; session if not given." env:"-" placeholder:"KIND" group:"Caller:"`
	Application string   `help:"Application that the bearer token belongs to." env:"-" placeholder:"ID" group:"Caller:"`
	Bot         *bool    `help:"Whether the account is a bot; if not given, the credential decides." env:"-" negatable:"" group:"Caller:"`
	Flag        []string `help:"Flag of the account; repeatable." env:"-" sep:"none" placeholder:"FLAG" group:"Caller:"`
	IP          string   `name:"ip" help:"Client address." env:"-" placeholder:"ADDRESS" group:"Caller:"`

	Locale          string `help:"Language of the message." env:"-" placeholder:"LOCALE" group:"Request:"`
	AcceptLanguage  string `help:"Accept-Language header of the client, instead of a locale." env:"-" placeholder:"LANGUAGES" group:"Request:"`
	TestEnforce     bool   `help:"Enforce the limits." env:"-" group:"With a policy in test mode:"`
	TestGlobalLimit *int64 `help:"Enforce them with this global limit." env:"-" placeholder:"N" group:"With a policy in test mode:"`

	HTTP string `name:"http" help:"HTTP API of the node." default:"127.0.0.1:8080" placeholder:"ADDRESS" group:"Node to ask:"`
	Access
}

// Help implements kong.HelpProvider.
func (*Decide) Help() string {
	return `Prints the answer that the API server would send, and the state of the buckets. Exit status: 0 if the request is allowed, 1 if it is refused, 2 if the usage is wrong or there is no decision.

Examples:

	weir decide --route 'GET /guilds/:guild_id/emojis' --param guild_id=42 \
	    --account 1001 --credential bot --ip 203.0.113.7
	weir decide --bucket webhook:github::webhook_id --param webhook_id=7 \
	    --ip 203.0.113.7 --peek`
}

// request returns the request that the flags describe.
func (d *Decide) request() *policy.Request {
	r := &policy.Request{
		Route: d.Route, Buckets: d.Bucket, Params: d.Param, When: d.When, Email: d.Email,
		Caller: policy.Caller{
			Account: d.Account, Credential: d.Credential, Application: d.Application, Bot: d.Bot, Flags: d.Flag, IP: d.IP,
		},
		Locale: d.Locale, AcceptLanguage: d.AcceptLanguage,
	}
	if d.Peek {
		r.Action = "peek"
	}
	if d.TestEnforce || d.TestGlobalLimit != nil {
		r.Test = &policy.Test{Enforce: d.TestEnforce, GlobalLimit: d.TestGlobalLimit}
	}
	return r
}

// Run requests the decision and prints it. It reports whether the request is allowed.
func (d *Decide) Run(stdout io.Writer) (allowed bool, err error) {
	var found decision
	line, err := d.ask(listener{d.HTTP, "API", []string{"decide", "admin"}}, "/v1/decide", d.request(), &found)
	if err != nil {
		return false, err
	}
	return *found.Allowed, d.print(stdout, found.describe(), line)
}

// decision is the answer of POST /v1/decide.
type decision struct {
	Allowed  *bool          `json:"allowed"`
	Reason   string         `json:"reason"` // of a refusal
	Status   int            `json:"status"`
	Headers  jsontext.Value `json:"headers"`
	Body     jsontext.Value `json:"body"`
	Effects  []string       `json:"effects"`
	Degraded bool           `json:"degraded"`
	Buckets  []bucket       `json:"buckets"`
}

type bucket struct {
	Bucket     string  `json:"bucket"`
	Allowed    bool    `json:"allowed"`
	Limit      int64   `json:"limit"`
	Remaining  int64   `json:"remaining"`
	RetryAfter float64 `json:"retry_after"`
	ResetAfter float64 `json:"reset_after"`
}

func (d *decision) isComplete() bool { return d.Allowed != nil }

// describe returns the decision as text: the answer that the API server would send, or the
// headers that it would add to its own, and the buckets.
func (d *decision) describe() string {
	var b strings.Builder
	if *d.Allowed {
		b.WriteString("allowed")
	} else {
		b.WriteString(d.describeRefusal())
	}
	if d.Degraded {
		b.WriteString(", degraded")
	}
	for _, effect := range d.Effects {
		b.WriteString(", effect " + printable(effect))
	}
	b.WriteString("\n")
	if !*d.Allowed {
		fmt.Fprintf(&b, "\nHTTP/1.1 %d %s\n", d.Status, http.StatusText(d.Status))
	} else if len(d.Headers) > len("{}") {
		b.WriteString("\n")
	}
	// A map would lose the order of the headers.
	for dec := jsontext.NewDecoder(bytes.NewReader(d.Headers)); ; {
		token, err := dec.ReadToken()
		if err != nil {
			break
		}
		if token.Kind() == '"' {
			name := token.String()
			value, _ := dec.ReadToken()
			b.WriteString(printable(name) + ": " + printable(value.String()) + "\n")
		}
	}
	if len(d.Body) > 0 {
		b.WriteString("\n" + printable(string(d.Body)) + "\n")
	}
	if len(d.Buckets) > 0 {
		b.WriteString("\n")
		d.table().write(&b)
	}
	return b.String()
}

// describeRefusal returns the cause of a refusal.
func (d *decision) describeRefusal() string {
	refused := slices.IndexFunc(d.Buckets, func(b bucket) bool { return !b.Allowed })
	switch {
	case refused >= 0:
		by := d.Buckets[refused]
		return "refused " + cause(d.Reason, by.Bucket) + ", free again in " + wait(by.RetryAfter)
	case d.Reason == "blocked":
		return "refused " + cause(d.Reason, "") + "; weir why shows whose, why and until when"
	}
	return "refused " + cause(d.Reason, "")
}

func (d *decision) table() *table {
	t := &table{numbers: []bool{false, false, true, true, true, true}}
	t.add("BUCKET", "ALLOWED", "LIMIT", "REMAINING", "RETRY AFTER", "RESET AFTER")
	for _, at := range d.Buckets {
		allowed := "no"
		if at.Allowed {
			allowed = "yes"
		}
		t.add(printable(at.Bucket), allowed, strconv.FormatInt(at.Limit, 10), strconv.FormatInt(at.Remaining, 10),
			seconds(at.RetryAfter), seconds(at.ResetAfter))
	}
	return t
}

func seconds(s float64) string { return strconv.FormatFloat(s, 'f', -1, 64) + "s" }

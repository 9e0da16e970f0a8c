package ask

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
)

// AdminPort holds the flags of the commands that ask the admin port of a node.
type AdminPort struct {
	Admin string `help:"Admin address of the node. Of several, separated by commas, the first that is ready." default:"127.0.0.1:8081" placeholder:"ADDRESS" group:"Node to ask:"`
	Access
}

// answer is the decoded answer of an endpoint.
type answer interface {
	IsComplete() bool // IsComplete returns false if a program other than a node has answered.
}

// ask sends a request to the admin port, and decodes the answer into found. It uses GET if the request is nil. It also returns
// the answer as a line of JSON.
func (p *AdminPort) ask(path string, request any, found answer) (line string, err error) {
	return p.Access.ask(listener{p.Admin, "admin", []string{"admin"}}, path, request, found)
}

// report is an answer that describes itself.
type report interface {
	answer
	describe() string
}

// show asks the admin port, and prints the answer. A request that is not nil must be a change that weir status shows.
func (p *AdminPort) show(stdout io.Writer, path string, request any, found report) error {
	line, err := p.ask(path, request, found)
	if request != nil {
		err = p.withOutcomeHint(err, "weir status")
	}
	if err != nil {
		return err
	}
	return p.print(stdout, found.describe(), line)
}

// listener is one of the two HTTP listeners of a node.
type listener struct {
	address string
	name    string
	roles   []string // roles are those of the tokens that the listener accepts.
}

func (a *Access) ask(at listener, path string, request any, found answer) (line string, err error) {
	var body []byte
	if request != nil {
		if body, err = json.Marshal(request, json.OmitZeroStructFields(true)); err != nil {
			return "", fmt.Errorf("the request is not UTF-8: %w", err)
		}
	}
	raw, err := a.send(at.address, path, body, at.roles...)
	if err != nil {
		return "", err
	}
	compact := jsontext.Value(raw)
	if compact.Compact() != nil || json.Unmarshal(compact, found) != nil || !found.IsComplete() {
		return "", fmt.Errorf("%s: this is not the %s listener of a node", cmp.Or(a.chosen, at.address), at.name)
	}
	return printable(string(compact)) + "\n", nil
}

// print prints an answer: as text, or with --json as the node has sent it.
func (a *Access) print(stdout io.Writer, text, lines string) error {
	if a.JSON {
		text = lines
	}
	_, err := io.WriteString(stdout, text)
	return err
}

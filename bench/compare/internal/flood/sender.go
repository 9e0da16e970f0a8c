package flood

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
)

// Sender is a process that floods one host. It goes through its accounts and organisations in turn.
type Sender struct {
	Host                   string
	Connections, Seconds   int
	List                   uint64
	FirstAccount, Accounts uint64
	FirstOrg, Orgs         uint64
}

// Answers is what a sender has received. It prints them last, as JSON.
type Answers struct {
	Decisions   int // in answers with status 200
	Unavailable int // calls with status 503
	Errors      int // other statuses, and broken connections
	Seconds     float64
}

// senders divides a flood among the hosts.
func (f Flood) senders(hosts []string, seconds int) (all []Sender) {
	accounts := uint64(floodAccounts / len(hosts))
	for i, host := range hosts {
		s := Sender{
			Host: host, Connections: (f.Connections + i) / len(hosts), Seconds: seconds, List: uint64(f.List),
			FirstAccount: firstOfFlood + uint64(i)*accounts, Accounts: accounts,
			FirstOrg: firstOfFlood, Orgs: floodOrgs,
		}
		if f.New {
			s.FirstOrg = uint64(i+1) * newOrgsApart
			s.Orgs = newOrgsApart
		}
		all = append(all, s)
	}
	return all
}

// runSender runs the command of a sender until its time is over, or the context ends.
func runSender(ctx context.Context, args []string) (a Answers, _ error) {
	command := exec.CommandContext(ctx, args[0], args[1:]...)
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) } // it still prints its answers
	command.WaitDelay = patience
	out, err := command.CombinedOutput()
	last := max(0, bytes.LastIndexByte(out, '{'))
	if json.Unmarshal(out[last:], &a) != nil {
		return a, fmt.Errorf("%s has no result (error: %v): %s", args[0], err, out)
	}
	return a, nil
}

// add adds the answers of a sender that ran at the same time.
func (a *Answers) add(b Answers) {
	a.Decisions += b.Decisions
	a.Unavailable += b.Unavailable
	a.Errors += b.Errors
	a.Seconds = max(a.Seconds, b.Seconds)
}

func (a Answers) perSecond() float64 { return float64(a.Decisions) / a.Seconds }

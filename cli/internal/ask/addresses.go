package ask

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// probeTimeout is how long a command waits for each of several nodes to say that it is ready.
const probeTimeout = 2 * time.Second

// choose returns the first of several comma-separated addresses whose node is ready, or else the first that answers.
// The whole command stays with that node, and repeats no request elsewhere: a node that does not answer a refund may
// have made it.
func (a *Access) choose(addresses string) (string, error) {
	switch {
	case !strings.Contains(addresses, ","):
		return addresses, nil
	case a.chosen != "":
		return a.chosen, nil
	}
	list := strings.Split(addresses, ",")
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
		if _, err := a.locate(list[i]); err != nil {
			return "", err
		}
	}
	probe := *a
	probe.TokenFile, probe.Timeout = "", min(a.Timeout, probeTimeout)
	var failures []string
	for _, address := range list {
		_, err := probe.send(address, "/readyz", nil)
		if err == nil {
			a.chosen = address
			break
		}
		if _, answers := errors.AsType[*problem](err); answers && a.chosen == "" {
			a.chosen = address
		}
		failures = append(failures, err.Error())
	}
	if a.chosen == "" {
		return "", fmt.Errorf("no node answers: %s", strings.Join(failures, "; "))
	}
	return a.chosen, nil
}

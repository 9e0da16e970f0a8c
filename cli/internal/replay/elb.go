package replay

import (
	"strings"
	"time"
)

// readELB reads the logs of AWS's Application and Classic Load Balancers:
//
//	type time balancer client:port target:port 3×seconds 2×status 2×bytes "request" "agent" … arrival "actions" …
//
// The Classic one has no type, and its time is the arrival. That time looks like a wrapper, which has cut it off.
func readELB(p *parser, r *rawEntry, line string) error {
	stamp := string(p.outerStamp)
	switch kind, rest, _ := strings.Cut(line, " "); kind {
	case "http", "https", "h2", "grpcs", "ws", "wss":
		stamp, line, _ = strings.Cut(rest, " ")
	}
	if !startsWithTimestamp(stamp) {
		return errFormat
	}
	head, rest, _ := strings.Cut(line, ` "`)
	if strings.Count(head, " ") != 9 || strings.HasSuffix(head, "]") {
		return errFormat
	}
	words := strings.SplitN(head, " ", 7)
	if strings.Trim(words[3], "-.0123456789") != "" || !strings.Contains(words[1], ":") {
		return errFormat
	}
	request, rest, ok := strings.Cut(rest, `" "`)
	if !ok { // early lines of the Classic one end with the request
		request, ok = strings.CutSuffix(request, `"`)
	}
	if !ok {
		return errCut
	}
	r.stamp, r.address = stamp, withoutPort(words[1])
	r.setStatus(words[6])
	r.isArrival = true
	for _, stage := range words[3:6] {
		if took, ok := parseDuration(stage, time.Second); ok { // -1 if the request has not got so far
			r.took += took
		}
	}
	r.setRequest(strings.TrimSpace(request))
	if end := strings.LastIndex(rest, `Z "`); end >= 0 {
		if arrival := rest[strings.LastIndexByte(rest[:end], ' ')+1 : end+1]; startsWithTimestamp(arrival) {
			r.stamp = arrival
		}
	}
	return nil
}

package main

import (
	_ "embed"
	"fmt"
	"strings"
	"time"

	"weir/bench/compare/client"
	"weir/bench/internal/load"
	"weir/bench/internal/routes"
)

// plainPolicy has the routes of package routes.
const plainPolicy = "bench/policy.yaml"

//go:embed month.yaml
var monthPolicy []byte

// period is the route of month.yaml. It admits every request of a run.
var period = routes.Route{Name: "GET /guilds/:guild_id/events", Model: routes.Open.Model}

// search is the README's request, with the limit of its bucket user.
var search = routes.Route{Name: client.Search, Model: load.Model{Limit: 100, Window: time.Minute}}

// monthlyQuota is the limit of the other bucket of search.
const monthlyQuota = 5000

// callers is the kind of callers in a run. Each key is one caller.
type callers string

const (
	sessions  callers = "session"
	bots      callers = "bot" // their answers have headers
	addresses callers = "address"
)

// body returns the body of one request.
func (c callers) body(r routes.Route) (string, error) {
	who := ""
	switch c {
	case sessions:
		who = `"account":"` + load.Placeholder + `","credential":"session","ip":"203.0.113.7"`
	case bots:
		who = `"account":"` + load.Placeholder + `","credential":"bot","bot":true,"ip":"203.0.113.7"`
	case addresses:
		who = `"ip":"2001:` + load.GroupedPlaceholder + `::1"`
	default:
		return "", fmt.Errorf("--callers: %q is none of %s", c, strings.Join([]string{string(sessions), string(bots), string(addresses)}, ", "))
	}
	return fmt.Sprintf(`{"route":%q,"params":{"guild_id":"42"},"caller":{%s}}`, r.Name, who), nil
}

// Package routes names the routes of bench/policy.yaml, with their limits.
package routes

import (
	"fmt"
	"time"

	"weir/bench/internal/load"
)

// Route is a route of a policy with its limit.
type Route struct {
	Name  string
	Model load.Model
}

const window = 366 * 24 * time.Hour

// Routes, named by their limits.
var (
	Open   = Route{"GET /guilds/:guild_id/emojis", load.Model{Limit: 1_000_000_000, Window: window}}
	Scarce = Route{"GET /guilds/:guild_id/members", load.Model{Limit: 100, Window: window}}
	Single = Route{"GET /guilds/:guild_id/audit-log", load.Model{Limit: 1, Window: window}}
	Alone  = Route{"GET /guilds/:guild_id/widget", load.Model{Limit: 1, Window: window}} // without the global bucket
)

// WithLimit returns the route that a value of --limit names.
func WithLimit(limit string) (Route, error) {
	switch limit {
	case "open":
		return Open, nil
	case "100":
		return Scarce, nil
	case "1":
		return Single, nil
	case "1-alone":
		return Alone, nil
	}
	return Route{}, fmt.Errorf("--limit: %q is none of open, 100, 1, 1-alone", limit)
}

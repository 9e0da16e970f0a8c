package httpfront

import (
	"net/http"

	"weir/httpfront/internal/server"
)

// endpoints returns everything that the node serves.
func (f *Front) endpoints() []server.Endpoint {
	table := []server.Endpoint{
		{Method: http.MethodPost, Path: "/v1/decide", Listener: server.OnAPI | server.OnAdmin, Role: server.RoleDecide, Support: true, Handle: f.deciding(f.decide), TurnAway: turnAway},
		{Method: http.MethodPost, Path: "/v1/allowances/{operation}", Listener: server.OnAPI, Role: server.RoleDecide, Handle: f.deciding(oneOrArray(f.operate, f.operateArray)), TurnAway: turnAway},
		{Method: http.MethodPost, Path: "/v1/check", Listener: server.OnAPI, Role: server.RoleDecide, Handle: f.deciding(oneOrArray(f.check, f.checkArray)), TurnAway: turnAway},
		{Method: http.MethodPost, Path: "/v1/ping", Listener: server.OnAPI, Role: server.RoleDecide, Handle: server.WhenReady(f.ready.Load, f.ping)},
		{Method: http.MethodGet, Path: "/healthz", Listener: server.OnAPI | server.OnAdmin, Role: server.RoleNone, Handle: f.healthz},
		{Method: http.MethodGet, Path: "/readyz", Listener: server.OnAPI | server.OnAdmin, Role: server.RoleNone, Handle: f.readyz},
		// envoyproxy/ratelimit has this path for its health check.
		{Method: http.MethodGet, Path: "/healthcheck", Listener: server.OnAPI | server.OnAdmin, Role: server.RoleNone, Handle: f.readyz},
		{Method: http.MethodGet, Path: "/openapi.json", Listener: server.OnAPI, Role: server.RoleNone, Handle: f.describeAPI},
	}
	if f.config.ForwardAuth {
		role := server.RoleDecide
		if f.config.ForwardAuthNoToken {
			role = server.RoleNone
		}
		table = append(table,
			server.Endpoint{Method: server.AnyMethod, Path: "/v1/forward-auth", Listener: server.OnAPI, Role: role, Handle: f.forwardAuth, TurnAway: turnProxyAway},
			server.Endpoint{Method: server.AnyMethod, Path: "/v1/forward-auth/{path}", Rest: true, Listener: server.OnAPI, Role: role, Handle: f.forwardAuth, TurnAway: turnProxyAway},
		)
	}
	return append(table, f.admin.Endpoints()...)
}

package gateways

import (
	"regexp"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// existingSite is a configuration that knows nothing of weir. In its texts, DIR is the site's folder, and APP
// and PORT are the address and port of its application.
type existingSite struct {
	proxy, name string
	stranger    string // the status for a wrong password

	lines string // nginx: in server. Caddy: in the site. Traefik: routers. Envoy: routes
	outer string // nginx: in http. Caddy: handle_errors. Traefik: middlewares. Envoy: filters
}

const (
	nginxPass = `proxy_pass http://APP; proxy_set_header Host $http_host; proxy_set_header Seen "$remote_addr $scheme $server_port";
		proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;`
	nginxApp      = "location / { " + nginxPass + " }"
	nginxPassword = "auth_basic site; auth_basic_user_file DIR/users;"
	nginxOffice   = "satisfy any; allow 127.0.0.23; deny all;" + nginxPassword
	nginxChecker  = `location = /sso { internal; proxy_pass http://APP; proxy_pass_request_body off; proxy_set_header Content-Length ""; }`
	nginxSSO      = "auth_request /sso;" + nginxChecker
	nginxCache    = "proxy_cache pages; proxy_cache_valid any 1h; proxy_ignore_headers Set-Cookie;"
	nginxZone     = "proxy_cache_path cache keys_zone=pages:1m;"

	bcryptOfSecret = "$2b$04$SX9OxzToFljk/bz.O6o4LuYyxs1ERV8y7OSsmzpC.3YWOJRGRBIgW"

	caddyApp        = "\nreverse_proxy APP\n"
	caddyErrorPages = "handle_errors {\nrewrite * /error.html\nfile_server\n}"

	envoyType   = `"@type": type.googleapis.com/envoy.`
	envoyOff    = `{` + envoyType + `config.route.v3.FilterConfig, disabled: true}`
	envoyRoutes = `{match: {prefix: /api/}, route: {cluster: api, prefix_rewrite: /}}, {match: {prefix: /}, route: {cluster: api}}`
)

var existingSites = []existingSite{
	{proxy: "nginx", name: "auth_request", stranger: "401", lines: nginxSSO + nginxApp},
	{proxy: "nginx", name: "satisfy any", stranger: "401", lines: nginxOffice + nginxApp},
	{proxy: "nginx", name: "auth_basic", stranger: "401", lines: nginxPassword + nginxApp},
	{proxy: "nginx", name: "deny", stranger: "403", lines: "deny 127.0.0.21; location /private/ { return 444; }" + nginxApp},
	{proxy: "nginx", name: "proxy_intercept_errors", stranger: "200", lines: "proxy_intercept_errors on;" + nginxApp},
	{proxy: "nginx", name: "proxy_cache", stranger: "200", outer: nginxZone, lines: nginxCache + nginxApp},
	{
		proxy: "nginx", name: "try_files", stranger: "200",
		lines: "root DIR; location / { try_files $uri $uri/ /index.html; } location /private/ { internal; return 200; }",
	},
	{
		proxy: "nginx", name: "front controller", stranger: "200",
		lines: `root DIR; location / { try_files $uri /index.php?$query_string; } location ~ ^/index\.php(/|$) { ` + nginxPass + " }",
	},
	{
		proxy: "nginx", name: "HSTS and error_page", stranger: "200",
		outer: "add_header Strict-Transport-Security max-age=600 always;",
		lines: "proxy_intercept_errors on; error_page 404 502 /error.html; location = /error.html { root DIR; }" + nginxApp,
	},
	{
		proxy: "nginx", name: "everything in http", stranger: "401",
		outer: nginxOffice + nginxZone + nginxCache + `auth_request /sso; root DIR; expires 1h; charset koi8-r;
			gzip on; gzip_types *; gzip_vary on; proxy_intercept_errors on; error_page 401 404 429 500 502 /error.html;
			proxy_hide_header X-Frame-Options; add_header X-Frame-Options DENY; proxy_cookie_path / /shop/; client_max_body_size 1;
			proxy_buffer_size 128k; proxy_buffers 4 256k; proxy_busy_buffers_size 256k;
			limit_req_zone $remote_addr zone=own:1m rate=1r/m; limit_req zone=own burst=18 nodelay;`,
		lines: nginxChecker + nginxApp + `client_max_body_size 1m; location = /error.html { allow all; }
			location /public { allow all; expires 2h; charset off; gzip off; ` + nginxPass + " }",
	},
	{
		proxy: "nginx", name: "TLS 1.3 and filters", stranger: "200",
		outer: "ssl_protocols TLSv1.3; sub_filter index 'index again'; proxy_force_ranges on;",
		lines: `root DIR; if ($remote_port = "") { return 500; } location /api/ { return 200 $host; }`,
	},

	{proxy: "caddy", name: "handle", stranger: "200", lines: "handle /api/* {" + caddyApp + "}\nhandle {\nroot * DIR\nfile_server\n}"},
	{proxy: "caddy", name: "handle_path", stranger: "200", lines: "handle_path /api/* {" + caddyApp + "}\nredir /public /public/"},
	{proxy: "caddy", name: "rewrite", stranger: "200", lines: caddyApp + "rewrite * /index.php\nheader Cache-Control max-age=300"},
	{
		proxy: "caddy", name: "basicauth after route", stranger: "401", outer: caddyErrorPages,
		lines: "root * DIR\nroute {" + caddyApp + "}\n@closed not path /public\nbasicauth @closed {\nann " + bcryptOfSecret + "\n}",
	},
	{proxy: "caddy", name: "forward_auth", stranger: "401", lines: caddyApp + "forward_auth APP {\nuri /sso\n}"},

	{
		proxy: "traefik", name: "basicAuth, a rewrite and error pages", stranger: "401",
		lines: "site: {rule: 'PathPrefix(`/`)', middlewares: [pages, login, strip], service: api}",
		outer: `login: {basicAuth: {users: ["ann:` + bcryptOfSecret + `"]}}
			strip: {stripPrefix: {prefixes: [/api]}}
			pages: {errors: {status: [400-599], service: api, query: /error.html}}`,
	},
	{
		proxy: "traefik", name: "forwardAuth and a router for everything", stranger: "401",
		lines: "site: {rule: 'PathPrefix(`/`)', middlewares: [login], service: api}\n" +
			"all: {rule: 'PathPrefix(`/`)', entryPoints: [web, weir], priority: 9999, tls: {}, service: api}",
		outer: "login: {forwardAuth: {address: 'http://APP/sso'}}",
	},

	{
		proxy: "envoy", name: "basic_auth, a rewrite and error pages", stranger: "401",
		lines: "{match: {path: /error.html}, route: {cluster: api}, typed_per_filter_config: {weir: " + envoyOff + "}}, " + envoyRoutes,
		outer: `- {name: login, typed_config: {` + envoyType + `extensions.filters.http.basic_auth.v3.BasicAuth,
				users: {inline_string: "ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ="}}}
			- {name: pages, typed_config: {` + envoyType + `extensions.filters.http.custom_response.v3.CustomResponse,
				custom_response_matcher: {matcher_tree: {
				input: {name: status, typed_config: {` + envoyType + `type.matcher.v3.HttpResponseStatusCodeMatchInput}},
				exact_match_map: {map: {"404": {action: {name: page, typed_config: {uri: "http://example.com/error.html",
				` + envoyType + `extensions.http.custom_response.redirect_policy.v3.RedirectPolicy}}}}}}}}}`,
	},
	{
		proxy: "envoy", name: "ext_authz", stranger: "401",
		lines: "{match: {path: /public}, route: {cluster: api}, typed_per_filter_config: {ext_authz: " + envoyOff + "}}, " + envoyRoutes,
		outer: `- {name: ext_authz, typed_config: {` + envoyType + `extensions.filters.http.ext_authz.v3.ExtAuthz,
			http_service: {server_uri: {uri: sso, cluster: api, timeout: 60s}, path_prefix: /sso}}}`,
	},
}

// files returns the site's files, in place of the examples. With weir, they have the changes that the manual asks for.
func (s existingSite) files(t *testing.T, hasWeir bool) map[string]string {
	shipped := func(name string) string { return nodetest.ReadFile(t, docs+"proxies/"+name) }
	switch s.proxy {
	case "nginx":
		return map[string]string{"nginx.conf": strings.NewReplacer(
			"http {", "events {}\nhttp {"+s.outer, "# your site", s.lines,
			"443", "8000", "example.pem", "DIR/cert", "example.key", "DIR/key",
		).Replace(sideOfDiff(t, "nginx.md", hasWeir))}
	case "caddy":
		return map[string]string{"Caddyfile": "\n" + strings.NewReplacer(
			"example.com", ":8000", "# your site", s.lines, "# only tls", s.outer+"\n#",
		).Replace(sideOfDiff(t, "caddy.md", hasWeir))}
	case "traefik":
		static := shipped("traefik-static.yaml")
		if !hasWeir {
			static = replaceFirst(t, static, `\[weir@file\]`, "[]")
		}
		dynamic := replaceFirst(t, shipped("traefik.yaml"), `\n    api:.*?service: api`, indentLines(4, s.lines))
		dynamic = replaceFirst(t, dynamic, `\n  middlewares:`, "\n  middlewares:"+indentLines(4, s.outer))
		return map[string]string{"traefik-static.yaml": static, "traefik.yaml": replaceFirst(t, dynamic, "127.0.0.1:3000", "APP")}
	}
	file := replaceFirst(t, shipped("envoy-ext-authz.yaml"), `routes: [^\n]*`, "routes: ["+s.lines+"]")
	if !hasWeir {
		file = replaceFirst(t, file, `- name: each_address.*- name: router`, "- name: router")
		file = replaceFirst(t, file, `local_reply_config:.*?\n\n`, "\n")
	}
	file = replaceFirst(t, file, `- name: router`, indentLines(18, s.outer+"\n- name: router"))
	return map[string]string{"envoy-ext-authz.yaml": replaceFirst(t, file, "port_value: 3000", "port_value: PORT")}
}

// sideOfDiff returns the text before or after the diff on a proxy's page.
func sideOfDiff(t *testing.T, page string, isAfter bool) string {
	otherSide := `\+`
	if isAfter {
		otherSide = "-"
	}
	diff := nodetest.Block(t, docs+"proxies/"+page, "change")
	return regexp.MustCompile(`(?m)^(`+otherSide+`.*\n|.)`).ReplaceAllString(diff, "")
}

func replaceFirst(t *testing.T, text, pattern, replacement string) string {
	t.Helper()
	at := regexp.MustCompile("(?s)" + pattern).FindStringIndex(text)
	if at == nil {
		t.Fatalf("the file lacks %s", pattern)
	}
	return text[:at[0]] + replacement + text[at[1]:]
}

// indentLines begins each line with a line break and so many spaces.
func indentLines(spaces int, lines string) string {
	return regexp.MustCompile(`^|\n\t*`).ReplaceAllString(lines, "\n"+strings.Repeat(" ", spaces))
}

package gateways

import (
	"slices"
	"strings"
	"testing"

	"weir/tests/kit/nodetest"
)

// commandOfProxyPage returns the block of commands with this name on a proxy's page.
func commandOfProxyPage(t *testing.T, page, name string) string {
	t.Helper()
	return strings.TrimSpace(nodetest.Block(t, docs+"proxies/"+page, name))
}

// ordinaryNginx has the usual lines of PHP, WebSockets, certbot and a load balancer. Some resemble those that do not fit.
const ordinaryNginx = `pid nginx.pid;
events {}
http {
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	log_format main '$remote_addr - $remote_user [$time_local] "$request" $status "$http_x_forwarded_for"';
	access_log access.log main;
	map $http_upgrade $connection_upgrade { default upgrade; '' close; }
	server {
		listen ADDRESS;
		# listen unix:/run/site.sock;
		# listen [::]:443 ssl ipv6only=off;
		ssl_protocols TLSv1.2 TLSv1.3;
		set_real_ip_from 10.0.0.0/8;
		real_ip_header X-Forwarded-For;
		location / {
			proxy_pass http://unix:/run/app.sock;
			proxy_set_header Connection $connection_upgrade;
			proxy_set_header X-Seen "$scheme $host $server_name $server_port $https $http_connection";
		}
		location ~ \.php$ {
			fastcgi_pass unix:/run/php.sock;
			fastcgi_param  SERVER_PROTOCOL    $server_protocol;
			fastcgi_param  SERVER_ADDR        $server_addr;
			uwsgi_param  SERVER_PROTOCOL    $server_protocol;
		}
		LINE
	}
}
`

func TestGrepFindsSitesOfNginxThatThePrivateHopChanges(t *testing.T) {
	t.Parallel()
	needs(t, "nginx")
	command := strings.Replace(commandOfProxyPage(t, "nginx.md", "check-fit"), "sudo nginx", `nginx -p "$PWD" -e stderr -c nginx.conf`, 1)
	loopback := nodetest.NewLoopback(t)
	for _, line := range []string{
		"",
		"if ($proxy_protocol_addr = 192.0.2.1) { return 403; }",
		"add_header Port $proxy_protocol_port;",
		"add_header Peer '#$host${realip_remote_addr}';",
		"add_header Port $Realip_Remote_Port;",
		"listen\tunix:site.sock;",
		`listen "unix:site.sock";`,
		"listen [::ffff:" + loopback.Host(3) + "]:8000 ipv6only=off;",
		"fastcgi_param CLIENT $ssl_client_s_dn;",
		"if ($ssl_server_name != $host) { return 421; }",
		"if ($server_protocol = HTTP/1.0) { return 444; }",
		"add_header Address $server_addr;",
		"add_header Version $http2;",
		"add_header Connection-Id $connection;",
		"add_header Requests $connection_requests;",
		"add_header Delay $tcpinfo_rtt;",
	} {
		dir := t.TempDir()
		putFile(t, dir+"/nginx.conf", strings.NewReplacer("ADDRESS", loopback.At(2, 8000), "LINE", line).Replace(ordinaryNginx))
		same(t, "printed", strings.TrimSpace(shell(t, dir, "{ "+command+"; } 2>&1 || true")), line)
	}
}

// Caddy runs "route" before "respond", so a snippet that stays outside no longer protects the site.
func TestCurlShowsWhetherASnippetOfCaddyStillProtects(t *testing.T) {
	t.Parallel()
	needs(t, "caddy", "curl", "openssl")
	const snippets = "(certificate) {\ntls DIR/cert DIR/key\n}\n" +
		"(office) {\n@outside not remote_ip 127.0.0.23\nrespond @outside 403\n}\n" +
		"(shared) {\nimport certificate\nimport office\n}\n"
	for _, c := range []struct{ name, inside, outside, stranger string }{
		{"whole", "", "import shared", "200"},
		{"split", "import office", "import certificate", "403"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			curl := commandOfProxyPage(t, "caddy.md", "check-login")
			kind := proxyKinds()["caddy"]
			p := &proxied{t: t, net: nodetest.NewLoopback(t)}
			p.proxy = p.net.At(2, 8000)
			nodetest.Run(t, nil, p.net.Flags(1, "--policy", tempFile(t, "limits.yaml", sitePolicy), "--forward-auth")...).AwaitReady()
			p.own = existingSite{proxy: "caddy", lines: c.inside + caddyApp, outer: c.outside}.files(t, true)
			file := replaceFirst(t, p.own["Caddyfile"], "import weir.caddy\n", "import weir.caddy\n"+snippets)
			p.own["Caddyfile"] = sitePlaces(t).Replace(file)
			edits := [][2]string{{"127.0.0.1:8080", p.net.At(1, 8080)}, {"admin off", "admin off\nauto_https off"}}
			p.startProxy(kind.files, kind.command, slices.Concat(kind.bind(p.host(2)), kind.patient, edits))

			status := func(v siteVisitor) string {
				return strings.TrimSpace(shell(t, ".", curl+" -k --noproxy '*' --connect-to ::"+p.proxy+" --interface "+v.host+" || true"))
			}
			eventually(t, "the office gets in", func() bool { return status(siteOffice) == "200" })
			same(t, "a stranger", status(siteStranger), c.stranger)
		})
	}
}

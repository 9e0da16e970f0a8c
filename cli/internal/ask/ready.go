package ask

import "cmp"

// Ready checks whether a node is ready for traffic.
type Ready struct {
	HTTP  string `name:"http" help:"HTTP API of the node." default:"127.0.0.1:8080" placeholder:"ADDRESS" group:"Node to ask:"`
	Admin string `help:"Admin address of the node, instead of --http." placeholder:"ADDRESS" group:"Node to ask:"`
	Access
}

// Help implements kong.HelpProvider.
func (*Ready) Help() string {
	return `For the health checks of containers, which have no curl.

Examples:

	# Check a node on another machine
	weir ready --http 10.0.0.1:8080

	# Check a weir proxy that runs with --admin 127.0.0.1:8001
	weir ready --admin 127.0.0.1:8001

Notes:

Exit status: 0 if the node is ready, else 2.`
}

// Run returns an error with the reason if the node is not ready.
func (r *Ready) Run() error {
	r.TokenFile = "" // /readyz needs no token.
	_, err := r.send(cmp.Or(r.Admin, r.HTTP), "/readyz", nil)
	return suggestProxy(err, r.HTTP, r.Admin)
}

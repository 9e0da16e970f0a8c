package cli

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"weir/cli/internal/ask"
	"weir/internal/traces"
	"weir/node"
	"weir/node/daemon"
	"weir/ring"
)

// serveFlags are the flags of weir serve, which runs a node.
type serveFlags struct {
	Name      string `help:"Unique name of this node. Default: its gossip address." placeholder:"NAME" group:"Name and addresses:"`
	HTTP      string `name:"http" help:"The HTTP API." default:"127.0.0.1:8080" placeholder:"HOST:PORT" group:"Name and addresses:"`
	Admin     string `help:"Metrics, status page and operators' API." default:"127.0.0.1:8081" placeholder:"HOST:PORT" group:"Name and addresses:"`
	Gossip    string `help:"Membership, over TCP and UDP." default:"127.0.0.1:7946" placeholder:"HOST:PORT" group:"Name and addresses:"`
	RPC       string `name:"rpc" help:"Calls from node to node." default:"127.0.0.1:7947" placeholder:"HOST:PORT" group:"Name and addresses:"`
	Advertise string `help:"Host at which others reach this node; required if it listens on 0.0.0.0 or ::. A network such as 10.0.0.0/8 selects the node's address in it." placeholder:"HOST" group:"Name and addresses:"`

	IdleTimeout time.Duration `help:"Close idle HTTP connections after this time; set it above that of your load balancer." default:"2m" placeholder:"DURATION" group:"Name and addresses:"`

	Join           []string      `help:"Gossip addresses of some nodes, as host:port. A DNS name may resolve to several." placeholder:"SEED" group:"Cluster:"`
	JoinTimeout    time.Duration `help:"With --expect 1: if no seed answers for this long, serve alone and keep trying." default:"10s" placeholder:"DURATION" group:"Cluster:"`
	Expect         *int          `help:"Make no decisions until the cluster has this many nodes; use a majority, or 1 for two nodes. Default: 2 if --join names another node, or else 1." placeholder:"N" group:"Cluster:"`
	Cluster        string        `help:"Label of the cluster; nodes with different labels never form one cluster." default:"weir" placeholder:"LABEL" group:"Cluster:"`
	ForwardTimeout time.Duration `help:"How long to wait for a silent node before its replica is asked; at least 1ms." default:"100ms" placeholder:"DURATION" group:"Cluster:"`
	Replicas       int           `help:"Replicas of each partition: 0 or 1." default:"1" enum:"1,0" placeholder:"N" group:"Cluster:"`

	AvailabilityZone string `help:"Zone of this node, such as eu-west-1a. Its replicas go to other zones." placeholder:"NAME" group:"Cluster:"`

	Primary string `help:"Node that holds all counts while it is active; the same on every node." placeholder:"NAME" group:"Cluster:"`

	Policy      string `help:"Policy file, or a folder with one for each application; weir policy init prints an example. Default: the built-in limits of a chat API." placeholder:"FILE" group:"Policy and buckets:"`
	ForwardAuth bool   `help:"Serve /v1/forward-auth for proxies such as nginx, Caddy and Traefik; needs --policy." group:"Policy and buckets:"`
	MaxBuckets  int64  `help:"Maximum number of counts, including replicas; beyond it, the policy's on_full decides. Default: what fits into half of the memory." placeholder:"N" group:"Policy and buckets:"`
	Snapshot    string `help:"File that keeps counts and overrides over a restart; saved regularly and at shutdown." placeholder:"FILE" group:"Policy and buckets:"`
	InMemory    bool   `help:"Allow overrides, and limits of a day or more, without --snapshot. A stop of all nodes loses them." group:"Policy and buckets:"`

	ForwardAuthNoToken bool `help:"Answer /v1/forward-auth without a token, although there is a --tokens-file." group:"Policy and buckets:"`

	Envoy        string `help:"Answer Envoy's rate limit protocol at this address, over gRPC." placeholder:"HOST:PORT" group:"Envoy:"`
	EnvoyConfig  string `help:"Directory with limits in the YAML of envoyproxy/ratelimit." placeholder:"DIR" group:"Envoy:"`
	EnvoyHeaders bool   `help:"Have gateways send X-RateLimit headers and Retry-After to clients." group:"Envoy:"`
	EnvoyNoToken bool   `help:"Answer gateways without a token, even beyond loopback or with a --tokens-file." group:"Envoy:"`

	Webhook           string `help:"Post a notice to this URL when a count reaches a threshold of its bucket's notify." placeholder:"URL" group:"Notices:"`
	WebhookSecretFile string `help:"File with the whsec_ secret that signs webhooks; several, one on each line, during a rotation." placeholder:"FILE" group:"Notices:"`

	SecretFile string   `help:"File with the secret that all nodes of the cluster share; weir secret new prints one." placeholder:"FILE" group:"Protection:"`
	TokensFile string   `help:"File with a role (decide, metrics, overrides, support, admin), a token and optionally a name on each line; HTTP callers then need a token." placeholder:"FILE" group:"Protection:"`
	TLSCert    string   `name:"tls-cert" help:"Certificate of this node with its intermediates, PEM; turns on TLS for HTTP, admin and Envoy." placeholder:"FILE" group:"Protection:"`
	TLSKey     string   `name:"tls-key" help:"Key of the certificate, PEM." placeholder:"FILE" group:"Protection:"`
	TLSCA      string   `name:"tls-ca" help:"CA certificates, PEM; turns on TLS between nodes. Each node's certificate needs the URI weir:<cluster>." placeholder:"FILE" group:"Protection:"`
	AdminHost  []string `help:"More names that the admin port accepts in the Host header." placeholder:"HOST" group:"Protection:"`
	Insecure   bool     `help:"Let other machines reach gossip and rpc without a secret, and the other ports without tokens." group:"Protection:"`

	ShowAccounts bool `help:"Show account IDs in weir top, weir why and the status page. They stay in memory for ten minutes, and out of logs and metrics." group:"Protection:"`

	DrainDelay   time.Duration `help:"How long to report unready before stopping, so that load balancers notice." default:"0s" placeholder:"DURATION" group:"Stopping:"`
	DrainTimeout time.Duration `help:"Time limit for the whole stop, including the delay; at least a second longer than --drain-delay." default:"20s" placeholder:"DURATION" group:"Stopping:"`

	LogFormat string     `help:"text or json." enum:"text,json" default:"text" placeholder:"FORMAT" group:"Log, on standard error:"`
	LogLevel  slog.Level `help:"debug, info, warn or error." default:"info" placeholder:"LEVEL" group:"Log, on standard error:"`
}

// parseFlags returns the selected command, which points into line. It is nil if the arguments ask for
// help, which parseFlags prints. A flag that is missing is read from the environment.
func parseFlags(args []string, stdout io.Writer) (command any, line *commandLine, err error) {
	line = new(commandLine)
	helped := false
	parser, err := kong.New(line,
		kong.Name("weir"),
		kong.Description(description),
		kong.DefaultEnvars("WEIR"),
		kong.Writers(stdout, io.Discard),
		kong.Exit(func(int) { helped = true }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 100}),
		kong.Help(printHelp),
		kong.ValueFormatter(describeFlag),
		withoutOtherCommands(args),
		withParser(parseDuration),
		withParser(parseLevel),
		withParser(parseNumber),
		kong.Vars{"version": "weir " + versionText()},
	)
	if err != nil {
		return nil, nil, err
	}
	ctx, err := parser.Parse(args)
	switch {
	case helped:
		return nil, line, nil
	case err != nil:
		return nil, nil, explainUsage(err, args, parser)
	case strings.HasPrefix(ctx.Command(), "help"):
		return parseFlags(append(line.Explain.Command, "--help"), stdout)
	}
	trimLists(ctx)
	command = ctx.Selected().Target.Addr().Interface()
	if err := refuseRepeatedPolicy(ctx, command); err != nil {
		return nil, nil, err
	}
	if _, isProxy := command.(*proxyFlags); isProxy { // The proxy reads no variables.
		return command, line, nil
	}
	if err := validateEnvironment(os.Environ()); err != nil {
		return nil, nil, err
	}
	settleAlternatives(ctx)
	raiseDefaultTimeout(ctx)
	if err := chooseShownPolicy(ctx); err != nil {
		return nil, nil, err
	}
	line.emptyAccount = listsAllByEmptyAccount(ctx, command)
	line.isBare = len(args) == 0 && !setsAnyFlag(ctx)
	return command, line, nil
}

// config validates the flags and returns the configuration of the node.
func (f *serveFlags) config(stderr io.Writer) (daemon.Config, error) {
	if err := errors.Join(f.validateAddresses(), f.validateValues()); err != nil {
		return daemon.Config{}, err
	}
	rules, warnings, err := f.loadLimits()
	if err != nil {
		return daemon.Config{}, err
	}
	collector, err := traces.FromEnvironment(os.Getenv)
	log := newLogger(stderr, f.LogFormat, f.LogLevel)
	f.logStart(log, rules, collector != nil)
	f.logWarnings(log, warnings)
	if err != nil {
		log.Warn("no traces are sent", "error", err,
			"hint", "check the OTEL_ variables")
	}
	return daemon.Config{
		Config: node.Config{
			Name:           f.Name,
			HTTP:           f.HTTP,
			Admin:          f.Admin,
			Gossip:         f.Gossip,
			RPC:            f.RPC,
			Envoy:          f.Envoy,
			Advertise:      f.Advertise,
			Join:           f.Join,
			JoinTimeout:    max(f.JoinTimeout, 1), // The node would take 0 for its default.
			Expect:         f.expected(),
			Cluster:        f.Cluster,
			ForwardTimeout: f.ForwardTimeout,
			Replicas:       f.Replicas,
			Policy:         rules,
			PolicyFile:     f.Policy,
			EnvoyConfig:    f.EnvoyConfig,
			Credentials: node.CredentialFiles{
				Secret: f.SecretFile, Tokens: f.TokensFile, Certificate: f.TLSCert, Key: f.TLSKey, CA: f.TLSCA,
				WebhookSecret: f.WebhookSecretFile,
			},
			MaxBuckets: f.MaxBuckets,
			Snapshot:   f.Snapshot,
			DrainDelay: f.DrainDelay,
			Webhook:    f.Webhook,
			Collector:  collector,
			Version:    versionText(),
			Log:        log,

			AvailabilityZone: f.AvailabilityZone,
			Primary:          f.Primary,
		},
		AdminHosts:   f.adminHosts(),
		ForwardAuth:  f.ForwardAuth,
		IdleTimeout:  f.IdleTimeout,
		EnvoyHeaders: f.EnvoyHeaders,
		EnvoyNoToken: f.EnvoyNoToken,

		ForwardAuthNoToken: f.ForwardAuthNoToken,
		ShowAccounts:       f.ShowAccounts,
		LacksStorage:       f.lacksStorage(),
	}, nil
}

// lacksStorage reports whether the operator has neither given a snapshot, nor accepted that a stop loses all counts.
func (f *serveFlags) lacksStorage() bool { return f.Snapshot == "" && !f.InMemory }

// listener describes an address at which a node listens. flag sets the address, protection is the flag that keeps unauthenticated
// clients out, and file is that flag's value. protection is empty for Envoy's port with --envoy-no-token.
type listener struct{ flag, address, protection, file string }

func (f *serveFlags) listeners() []listener {
	all := []listener{
		{"http", f.HTTP, "tokens-file", f.TokensFile},
		{"admin", f.Admin, "tokens-file", f.TokensFile},
		{"gossip", f.Gossip, "secret-file", f.SecretFile},
		{"rpc", f.RPC, "secret-file", f.SecretFile},
	}
	switch {
	case f.Envoy == "":
	case f.EnvoyNoToken:
		all = append(all, listener{"envoy", f.Envoy, "", ""})
	default:
		all = append(all, listener{"envoy", f.Envoy, "tokens-file", f.TokensFile})
	}
	return all
}

// waiver returns the narrowest flag that allows the listener to run without protection.
func (l listener) waiver() string {
	if l.flag == "envoy" {
		return "envoy-no-token"
	}
	return "insecure"
}

// open reports whether other machines can reach the listener although it lacks the protection that it needs.
func (l listener) open() bool { return l.protection != "" && l.file == "" && reachable(l.address) }

// validateAddresses refuses addresses that other nodes cannot reach. Without --insecure, it also refuses addresses that other
// machines can use without credentials.
func (f *serveFlags) validateAddresses() error {
	if f.Advertise != "" {
		if err := validateAdvertise(f.Advertise); err != nil {
			return fmt.Errorf("--advertise: %w", err)
		}
	}
	for _, host := range f.AdminHost {
		if err := validateHost(host); err != nil {
			return fmt.Errorf("--admin-host: %w", err)
		}
	}
	for _, a := range f.listeners() {
		host, err := hostOf(a.flag, a.address)
		if err != nil {
			return err
		}
		if strings.Contains(host, "%") {
			return fmt.Errorf("--%s: %s has a zone; use an address without one", a.flag, a.address)
		}
		if unspecified(host) && f.Advertise == "" && a.flag != "envoy" { // Other members never call Envoy's port.
			return fmt.Errorf("--advertise: give the address of this machine, because others cannot reach --%s %s; "+
				"a single node may use --advertise localhost", a.flag, a.address)
		}
		if a.open() && !f.Insecure {
			return fmt.Errorf("--%s: other machines can reach %s; protect it with --%s, or allow that with --%s",
				a.flag, a.address, a.protection, a.waiver())
		}
	}
	return nil
}

// hostOf returns the host of an address to listen at, or an error that names its flag.
func hostOf(flag, address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("--%s: %q is not HOST:PORT, such as 127.0.0.1:8080", flag, address)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", fmt.Errorf("--%s: %q: the port must be a number from 0 to 65535", flag, address)
	}
	return host, nil
}

// validateAdvertise is like validateHost, but also accepts a network.
func validateAdvertise(host string) error {
	if !strings.Contains(host, "/") {
		return validateHost(host)
	}
	if _, err := netip.ParsePrefix(host); err != nil {
		return fmt.Errorf("%q is neither a host nor a network, such as 10.0.0.0/8", host)
	}
	return nil
}

// validateHost returns an error if other nodes could not reach a node at the host.
func validateHost(host string) error {
	if unspecified(host) {
		return fmt.Errorf("others cannot reach %q; write the address of this machine", host)
	}
	if _, err := netip.ParseAddr(host); err != nil && strings.ContainsAny(host, ":[]%/ ") {
		return fmt.Errorf("%q is not a host; write a name or an IP address, without a port", host)
	}
	return nil
}

// validateValues refuses values that are out of bounds.
func (f *serveFlags) validateValues() error {
	if err := ring.CheckSeeds(f.Join); err != nil {
		return fmt.Errorf("--join: %w", err)
	}
	if err := ring.CheckZone(f.AvailabilityZone); err != nil {
		return fmt.Errorf("--availability-zone: %w", err)
	}
	switch {
	case !ring.ValidName(f.Cluster):
		return fmt.Errorf("--cluster: %.40q is not a label of 1 to %d printable bytes", f.Cluster, ring.MaxName)
	case f.Name != "" && !ring.ValidName(f.Name):
		return fmt.Errorf("--name: %.40q is not a name of 1 to %d printable bytes", f.Name, ring.MaxName)
	case f.Primary != "" && !ring.ValidName(f.Primary):
		return fmt.Errorf("--primary: %.40q is not a name of 1 to %d printable bytes", f.Primary, ring.MaxName)
	case f.JoinTimeout < 0:
		return fmt.Errorf("--join-timeout: %s is negative", f.JoinTimeout)
	case f.expected() < 1:
		return fmt.Errorf("--expect: %d is below 1, and this node counts itself", f.expected())
	case f.ForwardTimeout < time.Millisecond:
		return fmt.Errorf("--forward-timeout: %s is below 1ms", f.ForwardTimeout)
	case f.IdleTimeout < time.Second:
		return fmt.Errorf("--idle-timeout: %s is below 1s", f.IdleTimeout)
	case f.DrainDelay < 0:
		return fmt.Errorf("--drain-delay: %s is negative", f.DrainDelay)
	case f.DrainTimeout < f.DrainDelay+time.Second:
		return fmt.Errorf("--drain-timeout: %s must be at least a second longer than --drain-delay %s", f.DrainTimeout, f.DrainDelay)
	case f.MaxBuckets < 0:
		return fmt.Errorf("--max-buckets: %d is negative", f.MaxBuckets)
	case f.Envoy != "" && f.EnvoyConfig == "":
		return errors.New("--envoy: without rules it would allow everything; name their directory with --envoy-config")
	case f.ForwardAuth && f.Policy == "":
		return errors.New("--forward-auth: name your limits with --policy; weir policy init prints an example, " +
			"and weir policy show the built-in limits of a chat API")
	case f.ForwardAuthNoToken && !f.ForwardAuth:
		return errors.New("--forward-auth-no-token: it needs --forward-auth")
	case isDirectory(f.Snapshot):
		return fmt.Errorf("--snapshot: %s is a directory; name a file in it", f.Snapshot)
	}
	return nil
}

// adminHosts returns the host names that browsers may use for the admin listener.
func (f *serveFlags) adminHosts() []string {
	hosts := slices.Clone(f.AdminHost)
	bound, _, _ := net.SplitHostPort(f.Admin)
	for _, host := range []string{bound, f.Advertise} {
		if !unspecified(host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// newLogger returns the logger that the flags describe.
func newLogger(w io.Writer, format string, level slog.Level) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(ask.PrintableLines{To: w}, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

func unspecified(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "" || err == nil && addr.IsUnspecified()
}

func loopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.IsLoopback()
}

// reachable reports whether other machines can reach host:port.
func reachable(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return !loopback(host)
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

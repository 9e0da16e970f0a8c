package replay

import "time"

// Any format may be wrapped: in the prefixes of Docker Compose, kubectl logs, containerd or syslog, in the JSON of
// Docker, journald, Filebeat or Google Cloud, or in a JSON array. A field such as log or message is a wrapper only if
// it holds a request.
//
// weir leaves out Caddy's error lines, Cloudflare's subrequests and a proxy's own calls to /v1/forward-auth, which repeat a
// request. It counts unreadable lines and those of 128 KiB or more, and shows the first five. A file without a readable line is an error.

// textFormats read lines that are not JSON. Each returns errFormat for a line of another format, and then leaves the rawEntry
// unchanged.
var textFormats = []func(*parser, *rawEntry, string) error{readELB, readW3C, readCombined, readHAProxy}

// schema says which named fields have the parts of a request. If a part has several fields, the first with a value counts.
type schema[Fields any] struct {
	date, time, method, path, host, address, forwarded, account, status Fields

	peer   Fields // peer is the peer of a proxy that appends it to X-Forwarded-For when it asks weir.
	header Fields // header lists the fields of address that hold X-Forwarded-For.
	sender Fields // sender distinguishes a visit from a subrequest.

	form     headerForm
	verified bool // verified is true if account has a value only after a right password.

	duration Fields        // duration is the time from the arrival to the end.
	unit     time.Duration // unit is that of duration. 0 means seconds with a decimal point, and milliseconds without.
	fraction bool          // fraction is true if a duration in that unit always has a fraction.
	arrival  bool          // arrival is true if time is that of the arrival.
}

type names = []string

// schemas describe the formats with named fields: JSON, and logs with #Fields. A line has the first schema
// whose time, method and path it contains. The flags for fields replace single names.
var schemas = []schema[names]{
	{ // Caddy, which has no client_ip before 2.7
		time: names{"ts"}, duration: names{"duration"}, unit: time.Second, fraction: true, status: names{"status"},
		peer: names{"request.remote_ip", "request.remote_addr"}, form: withoutPeer, verified: true,
		method: names{"request.method"}, path: names{"request.uri"}, host: names{"request.host"}, account: names{"user_id"},
		address: names{"request.client_ip", "request.remote_ip", "request.remote_addr"}, forwarded: names{"request.headers.X-Forwarded-For"},
	},
	{ // Traefik
		time: names{"StartUTC", "StartLocal"}, arrival: true, duration: names{"Duration"}, unit: time.Nanosecond,
		status: names{"DownstreamStatus"},
		peer:   names{"ClientAddr"}, header: names{"ClientHost"}, form: withoutPeer,
		method: names{"RequestMethod"}, path: names{"RequestPath"}, host: names{"RequestHost"}, account: names{"ClientUsername"},
		address: names{"ClientHost", "ClientAddr"}, forwarded: names{"request_X-Forwarded-For"},
	},
	{ // Istio and Envoy Gateway
		time: names{"start_time"}, arrival: true, duration: names{"duration"}, unit: time.Millisecond, status: names{"response_code"},
		header: names{"x_forwarded_for", "x-forwarded-for"}, form: withPeer,
		method: names{"method"}, path: names{"x-envoy-origin-path", "path"}, host: names{"authority", ":authority"},
		address: names{"x_forwarded_for", "x-forwarded-for", "downstream_remote_address"},
	},
	{ // Cloudflare
		time: names{"EdgeStartTimestamp"}, arrival: true, status: names{"EdgeResponseStatus"},
		sender: names{"WorkerSubrequest", "ClientRequestSource", "ParentRayID"},
		method: names{"ClientRequestMethod"}, path: names{"ClientRequestURI", "ClientRequestPath"}, host: names{"ClientRequestHost"},
		address: names{"ClientIP"},
	},
	{ // Google Cloud
		time: names{"timestamp"}, arrival: true, duration: names{"httpRequest.latency"}, unit: time.Second,
		status: names{"httpRequest.status"},
		method: names{"httpRequest.requestMethod"}, path: names{"httpRequest.requestUrl"}, address: names{"httpRequest.remoteIp"},
	},
	{ // W3C: CloudFront and IIS
		date: names{"date"}, time: names{"time"}, duration: names{"time-taken"}, status: names{"sc-status"},
		method: names{"cs-method"}, path: names{"cs-uri-stem", "cs-uri"}, host: names{"x-host-header", "cs-host", "cs(Host)"}, account: names{"cs-username"},
		address: names{"c-ip"}, forwarded: names{"x-forwarded-for", "X-Forwarded-For", "cs(X-Forwarded-For)"},
	},
}

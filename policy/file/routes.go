package file

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"weir/leaky"
	"weir/policy"
)

// A colon separates the parts of a bucket's name, and another one marks a placeholder.
var (
	bucketPattern      = regexp.MustCompile(`^(:[A-Za-z_]\w*|[^:?]+)(::[A-Za-z_]\w*|:[^:?]+)*$`)
	placeholderPattern = regexp.MustCompile(`(?:^|:):([A-Za-z_]\w*)`)
)

// counting is a value of a bucket's field counts.
type counting string

const (
	countsRequests counting = "requests"
	countsCost     counting = "cost"
)

func (c counting) String() string { return string(c) }

func (c counting) kind() leaky.Kind {
	if c == countsCost {
		return leaky.Meter
	}
	return leaky.Bucket
}

// bucket reads one bucket. It returns nil after an error.
func (r *reader) bucket(v *value) *policy.Bucket {
	errors := len(r.errors)
	f := r.fields(v, "limit", "window", "flags", "counts", "enforce", "exempt_from_global", "keyed_by", "scope", "section")
	if v.kind != mapping {
		return nil
	}
	rule := r.rule(v, f, choice(r, f["counts"], countsRequests, countsCost).kind())
	b := &policy.Bucket{
		Name:             v.key,
		Rule:             rule,
		Flags:            r.flags(f["flags"], rule),
		Shadow:           !r.boolean(f["enforce"], true),
		ExemptFromGlobal: r.boolean(f["exempt_from_global"], false),
		KeyedBy:          choice(r, f["keyed_by"], policy.ByCaller, policy.ByEmail),
		Scope:            choice(r, f["scope"], policy.ScopeUser, policy.ScopeShared),
		Section:          r.text(f["section"], textForm),
	}
	if v.key == policy.GlobalBucket {
		r.add(v.line, "%s has the name of the global bucket; write another name", v.name)
	}
	if !isWord(v.key) || !bucketPattern.MatchString(v.key) {
		r.add(v.line, `%s has a malformed name; write up to %d bytes without spaces and "?", one colon between parts, and two before a placeholder such as ::guild_id`, v.name, maxNameBytes)
	}
	for _, match := range placeholderPattern.FindAllStringSubmatch(v.key, -1) {
		if slices.Contains(b.Placeholders, match[1]) {
			r.add(v.line, "%s has the placeholder %s twice; keep one", v.name, match[1])
		}
		b.Placeholders = append(b.Placeholders, match[1])
	}
	if len(r.errors) > errors {
		return nil
	}
	r.policy.Buckets = append(r.policy.Buckets, b)
	return b
}

func (r *reader) routes(v *value) {
	shapes := map[string]*value{}
	for _, e := range r.entries(v, "route", `GET /guilds/:guild_id: ["guild:read::guild_id"]`) {
		route, shape := r.route(e)
		if route == nil {
			continue
		}
		if first := shapes[strings.ToLower(shape)]; first == nil {
			shapes[strings.ToLower(shape)] = e
		} else if shapes[shape] != nil {
			r.add(e.line, "%s matches the same requests as %s in line %d; keep one", e.name, shapes[shape].name, shapes[shape].line)
		} else {
			r.warn(e.line, "%s differs from %s in line %d only by letter case; with forward-auth, requests for both count as the first", e.name, first.name, first.line)
		}
		shapes[shape] = e
		r.routeBuckets(route, e)
		r.policy.Routes = append(r.policy.Routes, route)
	}
}

const maxPathBytes = 2048

// route reads the name of a route. It returns nil after an error. Two routes match the same
// requests if they have the same shape: the name with a colon for each parameter.
func (r *reader) route(v *value) (route *policy.Route, shape string) {
	const methods = "GET HEAD POST PUT PATCH DELETE OPTIONS"
	method, path, _ := strings.Cut(v.key, " ")
	if !slices.Contains(strings.Fields(methods), method) || !strings.HasPrefix(path, "/") {
		r.add(v.line, "%s is malformed; write one of %s, a space and a path such as /guilds/:guild_id", v.name, methods)
		return nil, ""
	}
	if len(path) > maxPathBytes || strings.Count(path, "/") > policy.MaxSegments {
		r.add(v.line, "%s is too long; write a path of at most %d bytes and %d segments", v.name, maxPathBytes, policy.MaxSegments)
		return nil, ""
	}
	route = &policy.Route{Name: v.key, Method: method, Path: path}
	segments := strings.Split(path[1:], "/")
	for i, segment := range segments {
		parameter, isParameter := strings.CutPrefix(segment, ":")
		isLast := i == len(segments)-1
		switch {
		case isParameter && route.HasParam(parameter):
			r.add(v.line, "%s has the parameter %s twice; rename one", v.name, segment)
			return nil, ""
		case isParameter && isName(parameter):
			route.Params = append(route.Params, parameter)
			segments[i] = ":"
		case isLast && (segment == "" || segment == "*"), isLiteral(segment):
		default:
			r.add(v.line, "%s has the malformed segment %q; write unescaped text, a parameter such as :guild_id, or * as the last segment", v.name, segment)
			return nil, ""
		}
	}
	return route, method + " /" + strings.Join(segments, "/")
}

// isLiteral reports whether requests can have that segment, and a policy can name it.
func isLiteral(segment string) bool {
	return isWord(segment) && segment != "." && segment != ".." && !strings.HasPrefix(segment, ":") && !strings.ContainsAny(segment, "*%?#{}")
}

// routeBuckets reads the buckets that a route counts.
func (r *reader) routeBuckets(route *policy.Route, v *value) {
	items := r.items(v, "bucket", `["guild:read::guild_id"], or []`)
	if len(items) > policy.MaxRouteBuckets {
		r.add(v.line, "%s has %d buckets; write at most %d", v.name, len(items), policy.MaxRouteBuckets)
		return
	}
	for _, item := range items {
		name, condition, isConditional := strings.Cut(item.text, "?")
		bucket, isDeclared := r.buckets[name]
		switch {
		case isConditional && (!isName(condition) || condition != strings.ToLower(condition)):
			r.wrong(item, "a condition of small letters, digits and _, such as ?group")
		case !isDeclared:
			known := slices.Sorted(maps.Keys(r.buckets))
			r.add(item.line, "%s is %s; %s", item.name, item, suggest(name, known, "write the name of a declared bucket"))
		case slices.ContainsFunc(route.Buckets, func(b policy.RouteBucket) bool { return b.Bucket == bucket }):
			r.add(item.line, "%s has the bucket %q twice; keep one", v.name, name)
		case bucket != nil:
			route.Buckets = append(route.Buckets, policy.RouteBucket{Bucket: bucket, Condition: condition})
			r.warnOfPlaceholders(item, route, bucket)
		}
	}
}

// warnOfPlaceholders warns if a route does not have all parameters that a bucket refers to.
// All their values then share one bucket.
func (r *reader) warnOfPlaceholders(v *value, route *policy.Route, b *policy.Bucket) {
	var missing []string
	for _, name := range b.Placeholders {
		if !route.HasParam(name) {
			missing = append(missing, ":"+name)
		}
	}
	if len(missing) > 0 {
		r.warn(v.line, "route %q has no parameter %s for bucket %q, so its requests share one bucket; rename a parameter of the path, or remove the placeholder from the bucket's name",
			route.Name, strings.Join(missing, " and "), b.Name)
	}
}

package properties

import (
	"maps"
	"slices"
	"time"

	"weir/tests/kit/model"
)

var (
	applications = []string{"shop", "blog"}
	operations   = []string{"login", "mail"}
	// checkKeys has a key that looks like the first one of the shop.
	checkKeys = []string{"k", "k", "shop/k"}
)

// layout draws the files of a policy. Some have combinations that weir must refuse.
type layout func(dice) model.Folder

func (d dice) singleFile() model.Folder { return model.Folder{"": d.policy(nil)} }

// folder draws default.yaml and one or two further files.
func (d dice) folder() model.Folder {
	f := d.mostlyValid(model.Folder{}, "", d.defaults)
	for _, namespace := range applications[:pick(d, 1, 2, 2)] {
		f = d.mostlyValid(f, namespace, func() model.Policy { return pick(d, d.application, d.lookalike)(f) })
	}
	return f
}

// mostlyValid adds a file to a folder. It draws most invalid ones again, or few folders would be valid as a whole.
func (d dice) mostlyValid(f model.Folder, namespace string, draw func() model.Policy) model.Folder {
	for {
		next := f.With(namespace, d.withOperations(d.withFewerPlans(draw())))
		if next.Check(namespace) == nil || d.oneIn(8) {
			return next
		}
	}
}

// defaults draws a default.yaml. Half of them have no routes, as the manual recommends.
func (d dice) defaults() model.Policy {
	var p model.Policy
	if d.oneIn(2) {
		p = d.policy(nil)
	}
	for _, letter := range []string{"s", "t"}[:pick(d, 1, 1, 2)] {
		kind := pick(d, d.kind(), traitsOf(&model.Bucket{Kind: model.Period}))
		p.Buckets = append(p.Buckets, d.bucket(d.name(letter), kind))
	}
	return p
}

// isShareable reports whether a bucket of default.yaml has a name that no other file declares.
func isShareable(b model.Bucket) bool { return b.Name[0] == 's' || b.Name[0] == 't' }

// application draws a file beside default.yaml.
func (d dice) application(f model.Folder) model.Policy {
	var shared []string
	for _, b := range f[""].Buckets {
		if isShareable(b) && !d.oneIn(4) {
			shared = append(shared, b.Name)
		}
	}
	return d.policy(shared)
}

// withFewerPlans mostly returns a file without the plans of one flag, so that it skips an override with that flag.
func (d dice) withFewerPlans(p model.Policy) model.Policy {
	if d.oneIn(3) {
		return p
	}
	flag := pick(d, flags...)
	p.Buckets = slices.Clone(p.Buckets)
	for i := range p.Buckets {
		b := &p.Buckets[i]
		b.Plans = slices.DeleteFunc(slices.Clone(b.Plans), func(plan model.Plan) bool { return plan.Flag == flag })
	}
	return p
}

// lookalike draws a copy of another file with one edit. Only their namespace then keeps most of their counts apart.
// By chance, two buckets with one name would rarely have the same kind, key and span.
func (d dice) lookalike(f model.Folder) model.Policy {
	original := f[d.anyNamespace(f)]
	if original.Routes == nil {
		return d.application(f)
	}
	original.Shared = slices.Clone(original.Shared)
	for _, b := range original.Buckets {
		if isShareable(b) {
			original.Shared = append(original.Shared, b.Name)
		}
	}
	original.Buckets = slices.DeleteFunc(slices.Clone(original.Buckets), isShareable)
	return d.edit(original)
}

// ruleKeys has the keys of an operation's rules, which are also their names. Each key has its counts in another partition.
var ruleKeys = []string{"account", "phone", "ticket"}

// highestRuleLimit is low, so that several rules of an operation often refuse together.
const highestRuleLimit = 2

// withOperations returns a file with up to two operations in place of its own.
func (d dice) withOperations(p model.Policy) model.Policy {
	p.Operations = nil
	for _, name := range operations[:d.below(3)] {
		o := model.Operation{Name: name}
		for _, key := range ruleKeys[:1+d.below(len(ruleKeys))] {
			rule := model.Rule{Name: key, Limit: int64(1 + d.below(highestRuleLimit)), Window: pick(d, spans...)}
			rule.Code = pick(d, "USUAL", "USUAL", "OTHER")
			o.Rules = append(o.Rules, rule)
		}
		p.Operations = append(p.Operations, o)
	}
	return p
}

// anyNamespace draws the name of a file.
func (d dice) anyNamespace(f model.Folder) string {
	if len(f) == 1 {
		return ""
	}
	return pick(d, f.Namespaces()...)
}

// namespace draws that of a request. A default.yaml without routes gets few requests.
func (d dice) namespace(f model.Folder) string {
	if len(f[""].Routes) == 0 && !d.oneIn(4) {
		return pick(d, f.Namespaces()[1:]...)
	}
	return d.anyNamespace(f)
}

// stray returns a request with a mistake: it names a namespace that does not exist, or a bucket of another file.
func (d dice) stray(p *model.Joined, r model.Request) model.Request {
	other := pick(d, p.Buckets...)
	switch {
	case r.Namespace == "" || other.Namespace == r.Namespace || other.IsGlobal():
		r.Namespace = "wiki"
	case d.oneIn(2):
		r.Limits = map[string]int64{other.Name: d.limit()}
	default:
		r.Route = ""
		r.Buckets = []string{other.Name}
		r.Costs = nil
	}
	return r
}

// check draws a check without its namespace.
func (d dice) check() model.Check {
	c := model.Check{Key: pick(d, checkKeys...), Limit: int64(1 + d.below(highestLimit)), Span: time.Hour}
	c.Kind = pick(d, model.Window, model.Window, model.Fixed, model.Rolling)
	if c.Kind == model.Window {
		c.Span = windows[1]
	}
	return c
}

// mistake returns the written files with one that a running node must refuse: it is gone, or no YAML, or it is a default.yaml
// without a bucket that another file shares.
func (d dice) mistake(inForce, written model.Folder) model.Folder {
	namespace := d.anyNamespace(inForce)
	file := inForce[namespace]
	switch {
	case file.Shared != nil && d.oneIn(2):
		dropped, defaults := pick(d, file.Shared...), inForce[""]
		defaults.Buckets = slices.DeleteFunc(slices.Clone(defaults.Buckets), func(b model.Bucket) bool { return b.Name == dropped })
		return written.With("", defaults)
	case d.oneIn(3):
		written = maps.Clone(written)
		delete(written, namespace)
		return written
	}
	file = d.edit(file) // the node must not load the valid part either
	file.IsMalformed = true
	return written.With(namespace, file)
}

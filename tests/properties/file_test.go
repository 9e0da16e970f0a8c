package properties

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"weir/tests/kit/foldertest"
	"weir/tests/kit/model"
)

// mapping is a YAML mapping on one line.
type mapping []string

func (m *mapping) set(name string, value any) { *m = append(*m, fmt.Sprint(name, ": ", value)) }

func (m *mapping) setIf(given bool, name string, value any) {
	if given {
		m.set(name, value)
	}
}

func (m mapping) String() string { return "{" + strings.Join(m, ", ") + "}" }

func list[T any](items []T) string {
	var texts []string
	for _, item := range items {
		texts = append(texts, fmt.Sprint(item))
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

// fileOf writes a policy as its author would.
func fileOf(p model.Policy) string {
	var top, buckets, routes, allowances strings.Builder
	fmt.Fprintf(&top, "credentials: [%s]\n", model.OwnCredential)
	if p.Mode != "" {
		fmt.Fprintf(&top, "mode: %s\n", p.Mode)
	}
	if p.Shared != nil {
		fmt.Fprintf(&top, "shared_buckets: %s\n", toJSON(p.Shared))
	}
	for _, b := range p.Buckets {
		if b.Name == model.Global {
			fmt.Fprintf(&top, "global: %s\n", fieldsOf(b))
		} else {
			fmt.Fprintf(&buckets, "  %q: %s\n", b.Name, fieldsOf(b))
		}
	}
	for _, r := range p.Routes {
		var items []string
		for _, name := range r.Buckets {
			item := strconv.Quote(name)
			if cost, ok := r.Costs[name]; ok {
				item = fmt.Sprintf("{%s: %d}", item, cost)
			}
			items = append(items, item)
		}
		fmt.Fprintf(&routes, "  %s: %s\n", r.Name, list(items))
	}
	for _, o := range p.Operations {
		fmt.Fprintf(&allowances, "  %s:\n", o.Name)
		for _, r := range o.Rules {
			const rule = "    %s: {kind: quota, key: %[1]s, limit: %d, window: %s, code: %s}\n"
			fmt.Fprintf(&allowances, rule, r.Name, r.Limit, r.Window, r.Code)
		}
	}
	text := "version: 1\n" + top.String() + section("buckets", &buckets) + section("routes", &routes) + section("allowances", &allowances)
	if p.IsMalformed {
		text += "typo: {\n"
	}
	return text
}

// section returns a field with its indented lines, or nothing if it has none.
func section(name string, lines *strings.Builder) string {
	if lines.Len() == 0 {
		return ""
	}
	return name + ":\n" + lines.String()
}

func filesOf(f model.Folder) foldertest.Files {
	files := make(foldertest.Files)
	for namespace, p := range f {
		files[fileName(namespace)] = fileOf(p)
	}
	return files
}

// textOf returns all files of a folder, each under its name.
func textOf(f model.Folder) (text string) {
	for _, namespace := range f.Namespaces() {
		text += "# " + fileName(namespace) + ".yaml\n" + fileOf(f[namespace])
	}
	return text
}

func fieldsOf(b model.Bucket) (m mapping) {
	m.set("limit", b.Limit)
	m.setIf(b.Kind == model.Period, "period", b.Period)
	m.setIf(b.Kind != model.Period, string(b.Kind), b.Span)
	m.setIf(b.Zone != "", "zone", b.Zone)
	m.setIf(b.Starts != 0 && b.Period == "week", "starts", time.Weekday(b.Starts%7))
	m.setIf(b.Starts != 0 && b.Period != "week", "starts", b.Starts)
	m.setIf(b.Name == model.Global, "effect", "none")
	m.setIf(b.Name != model.Global, "key", list(b.Key))
	m.setIf(b.Optional, "optional", true)
	m.setIf(b.Counts != "", "counts", b.Counts)
	m.setIf(b.Burst != 0, "burst", b.Burst)
	m.setIf(b.Wait != 0, "wait", b.Wait)
	m.setIf(b.Shadow, "enforce", false)
	m.setIf(b.ExemptFromGlobal, "exempt_from_global", true)
	m.setIf(b.Report, "report", true)

	m.setIf(b.BlockFor != nil, "block_for", list(b.BlockFor))
	m.setIf(b.Exempt != nil, "exempt", toJSON(b.Exempt))

	var thresholds []string
	for _, percent := range b.Notify {
		thresholds = append(thresholds, fmt.Sprint(percent, "%"))
	}
	m.setIf(b.Notify != nil, "notify", list(thresholds))
	m.setIf(b.RefundOn != nil, "refund_on", list(b.RefundOn))

	var flags mapping
	for _, p := range b.Plans {
		flags.set(p.Flag, planOf(p))
	}
	m.setIf(flags != nil, "flags", flags)
	return m
}

func planOf(p model.Plan) any {
	switch {
	case p.Unlimited:
		return "unlimited"
	case p.Window == 0 && p.Burst == 0:
		return p.Limit
	}
	var m mapping
	m.set("limit", p.Limit)
	m.setIf(p.Window != 0, "window", p.Window)
	m.setIf(p.Burst != 0, "burst", p.Burst)
	return m
}

// changedLines returns the lines that only one of two files has, as a diff does.
func changedLines(before, after string) (diff string) {
	for line := range strings.Lines(before) {
		if !strings.Contains(after, line) {
			diff += "\n-" + strings.TrimSpace(line)
		}
	}
	for line := range strings.Lines(after) {
		if !strings.Contains(before, line) {
			diff += "\n+" + strings.TrimSpace(line)
		}
	}
	return diff
}

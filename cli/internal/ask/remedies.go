package ask

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"weir/policy"
)

const defaultAPI = "127.0.0.1:8080"

// suggestProxy adds a remedy if nothing listens at the default address of the API. The node of a proxy has only an admin port.
func suggestProxy(err error, api, admin string) error {
	if errors.Is(err, errConnectionRefused) && api == defaultAPI && admin == "" {
		return fmt.Errorf("%w; to ask weir proxy --policy, add --admin 127.0.0.1:8081", err)
	}
	return err
}

// suggestFlag adds to an error the flag that supplies the field which the node has found missing.
func (d *Decide) suggestFlag(err error) error {
	p, ok := errors.AsType[*problem](err)
	if !ok {
		return err
	}
	if remedy := d.suggestNamespace(p); remedy != "" {
		return fmt.Errorf("%w%s", err, remedy)
	}
	if p.Field == "route" && d.Route == "" && d.Path == "" && len(d.Bucket) == 0 {
		return fmt.Errorf("%w; add --route, --path or --bucket", err)
	}
	if p.Field == "buckets" && len(d.Bucket) == 0 {
		return fmt.Errorf("%w, as in --bucket NAME", err)
	}
	if p.Field == "caller.flags" && strings.HasSuffix(p.Detail, "that its requests bring") {
		return fmt.Errorf("%w, with --flag, --no-flags or --limit", err)
	}
	if !strings.HasSuffix(p.Detail, " needs "+p.Field) {
		return err
	}
	if name, isParam := strings.CutPrefix(p.Field, "params."); isParam {
		return fmt.Errorf("%w; add --param %s=VALUE", err, printable(name))
	}
	switch p.Field {
	case "caller.account", "caller.application", "caller.ip", "email":
		return fmt.Errorf("%w; add --%s", err, strings.TrimPrefix(p.Field, "caller."))
	}
	return err
}

// suggestNamespace returns the end of a message if a problem may come from a missing or a needless namespace.
func (d *Decide) suggestNamespace(p *problem) string {
	name, isUnknown := unknownBucket(p)
	local, isQualified := strings.CutPrefix(name, policy.Qualify(d.Namespace, ""))
	switch {
	case p.Field == "namespace" && p.Detail == policy.ErrNoNamespace.Detail:
		return ", or add --namespace NAME"
	case isUnknown && isQualified && d.Namespace != "":
		return fmt.Sprintf("; with --namespace, write %q", local)
	}
	return ""
}

// unknownBucket returns the name in a problem that is about an unknown bucket.
func unknownBucket(p *problem) (name string, isUnknown bool) {
	quoted, isUnknown := strings.CutPrefix(p.Detail, "unknown bucket ")
	name, err := strconv.Unquote(quoted)
	return name, isUnknown && err == nil
}

// suggestName adds the flag and the command for an override that needs a name.
func (o *OverrideSet) suggestName(err error) error {
	if p, ok := errors.AsType[*problem](err); ok && p.Field == "name" && o.Name == "" {
		return fmt.Errorf("%w; see --name, and weir override remove", err)
	}
	return err
}

package replay

// A replay examines one policy file. If that belongs to a folder of policies, the other files still decide some things.

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/records/override"
	"weir/policy"
	"weir/policy/file"
)

// loadPolicy reads one policy file. Its shared buckets and its ipv6_prefix come from the default.yaml beside it.
func loadPolicy(path string) (*policy.Policy, []file.Problem, error) {
	if file.IsFolder(path) {
		return nil, nil, fmt.Errorf("%s is a folder; name the file of the application that has written the logs", path)
	}
	source, err := file.Read(path)
	if err != nil {
		return nil, nil, err
	}
	p, warnings, err := file.ParseAlone(path, source)
	if err != nil {
		return nil, nil, err
	}
	if at := placeOf(path); at != nil {
		p.ClientIP.IPv6Prefix = at.folder.ClientIP.IPv6Prefix
	}
	return p, warnings, nil
}

// place is the place of a file in a folder of policies.
type place struct {
	// folder is the policy of all files.
	folder *policy.Policy
	// namespace is the part of folder that comes from the file.
	namespace *policy.Namespace
}

// placeOf returns the place of a file in its folder. It returns nil unless a node could load that folder, and would serve the
// file as a namespace.
func placeOf(path string) *place {
	dir := filepath.Dir(path)
	name, isYAML := strings.CutSuffix(filepath.Base(path), ".yaml")
	if _, err := os.Stat(filepath.Join(dir, file.DefaultFile)); err != nil || !isYAML {
		return nil
	}
	loaded, err := file.LoadPath(dir, nil)
	if err != nil {
		return nil
	}
	ns, err := loaded.Policy.In(name)
	if err != nil {
		return nil
	}
	return &place{folder: loaded.Policy, namespace: ns}
}

// narrower returns a function that reduces an override of the cluster to its parts for the policy of one file. The function
// reports whether any part is left.
func narrower(path string, alone *policy.Policy) func(*override.Override) bool {
	at := placeOf(path)
	if at == nil || !at.folder.HasNamespaces() {
		return func(*override.Override) bool { return true }
	}
	own := flagsOf(alone.UsableBuckets())
	return func(o *override.Override) bool {
		if !changesAnything(o) {
			return true // An empty override is kept, so that it causes an error.
		}
		o.Limits = at.withLocalNames(o.Limits)
		o.Extra = at.withLocalNames(o.Extra)
		if len(o.Flags) > 0 && !hasAnyOf(o.Flags, own) { // the plan is meant for other files
			o.Flags = nil
		}
		return changesAnything(o)
	}
}

func changesAnything(o *override.Override) bool {
	return o.Flags != nil || len(o.Limits)+len(o.Extra) > 0 || o.BillingDay != 0 || o.Zone != "" || o.Blocked
}

func hasAnyOf(flags, wanted []string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool { return slices.Contains(wanted, flag) })
}

// withLocalNames renames buckets such as shop/user to what the file calls them, and leaves out those of other files. A
// name that no file has stays, so that it causes a warning.
func (at *place) withLocalNames(byBucket map[string]int64) map[string]int64 {
	renamed := maps.Clone(byBucket)
	maps.DeleteFunc(renamed, func(name string, _ int64) bool {
		_, isKnown := at.folder.BucketOrGlobal(name)
		return isKnown
	})
	for _, b := range at.namespace.UsableBuckets() {
		if units, ok := byBucket[b.Name]; ok {
			renamed[b.LocalName()] = units
		}
	}
	return renamed
}

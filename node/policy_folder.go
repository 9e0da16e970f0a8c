package node

import (
	"bytes"
	"maps"

	"weir/policy/file"
)

// steadyReader returns a function that reads a folder of policies. Kubernetes and deploy scripts swap all files at once, and a
// read during the swap would mix two versions. So after a change, the function reads again until two reads agree, up to four
// times.
func steadyReader(dir string) func() reading {
	const mostReads = 4
	var last reading
	return func() reading {
		for range mostReads {
			next := readFolder(dir)
			isSteady := maps.EqualFunc(next.files, last.files, bytes.Equal)
			last = next
			if isSteady {
				break
			}
		}
		return last
	}
}

func readFolder(dir string) reading {
	folder, err := file.ReadFolder(dir)
	if err != nil {
		return reading{err: err}
	}
	return reading{files: folder.Contents(), folder: folder}
}

// reviewFolder runs at the start, and reports the files of a folder that are not in force, so that the node shows that fault
// before it is ready. If the folder no longer yields the policy in force, reviewFolder makes the first reload load it.
func (r *policyReloader) reviewFolder() {
	if !r.isFolder {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	loaded, err := r.parse()
	if err != nil || loaded.Policy.Hash() != r.node.limiter.Policy().Hash() {
		r.applied = nil
		return
	}
	if loaded.Refused != nil {
		r.noteFailure(r.applied, loaded.Refused, true)
	}
}

package daemon

import "weir/internal/memory"

// connectionsOfFronts returns how many connections each front may accept, given the process's limit of open files and its memory
// in bytes. It keeps some files for other nodes, the admin listener and snapshots.
func connectionsOfFronts(files int, bytes int64, withEnvoy bool) (ofAPI, ofEnvoy int) {
	const most, mostKept = 16384, 2048
	filesPerFront := files - min(files/8*3, mostKept)
	if withEnvoy {
		filesPerFront /= 2
	}
	// An API connection takes about half the memory of a gateway's connection.
	ofAPI = min(filesPerFront, most, memory.Scale(2*most, bytes))
	return ofAPI, min(filesPerFront, memory.Scale(most, bytes))
}

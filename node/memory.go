package node

// bytesPerBucket is the most memory that a bucket takes while its table grows.
const bytesPerBucket = 75

// bucketsOf returns how many buckets fit into half of the memory. The other half is for
// everything else.
func bucketsOf(memory int64) int64 {
	return memory / 2 / bytesPerBucket
}

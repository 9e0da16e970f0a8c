package policy

// Lack says why a request is invalid if it lacks a value for the key of a limit. Unlike the error, it has only names from the
// policy.
type Lack struct {
	Limit string // Limit is the name of a bucket, or the label of an operation's rule.
	Field string // Field is what the request lacks, such as caller.account.
}

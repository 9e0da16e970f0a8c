package policy

// Lack names a value that a limit's key needs and a request lacks. Unlike the request's error, it contains only names from the
// policy, and no text from the caller.
type Lack struct {
	Limit string // Limit is the name of a bucket, or the label of an operation's rule.
	Field string // Field is what the request lacks, such as caller.account.
}

package cli

// The exit statuses, as the help states them.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

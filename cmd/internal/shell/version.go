package shell

// The version and commit of this program. cli.Main sets them before any command runs.
var (
	Version = "0.6.0"
	Commit  = "unknown"
)

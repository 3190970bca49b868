package shell

// The version and commit of this program. cli.Main sets them before any command runs.
var (
	Version = "0.0.0-dev"
	Commit  = "unknown"
)

package server

import "github.com/troupe-broker/troupe/transport/admin/problem"

// ConnectMissing is the error of a binary without Connect for a command or setting that needs it.
func ConnectMissing(what string) error {
	return problem.Usage("use the default binary, or build one without the tag: make build",
		"%s needs Connect, but this binary was built with the tag noconnect", what)
}

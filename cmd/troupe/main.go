// Command troupe is a Kafka-compatible broker, its command line and its tools in one binary. See package cli.
package main

import "github.com/troupe-broker/troupe/cmd/cli"

// The Makefile sets these with -ldflags -X.
var version, commit string

func main() { cli.Main(cli.Options{Version: version, Commit: commit}) }

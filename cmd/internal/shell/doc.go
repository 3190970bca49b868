// Package shell has what all commands share: connection flags and profiles, output formats, prompts, completion
// and exit codes. Package cli states the rules of the command line.
package shell

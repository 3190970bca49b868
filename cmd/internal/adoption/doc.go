// Package adoption is troupe adopt: its arguments, its output and the start commands. cmd/internal/adopt does the work.
package adoption

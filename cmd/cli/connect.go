//go:build !noconnect

package cli

import "github.com/troupe-broker/troupe/cmd/internal/connect"

var connectCommand = connect.Command

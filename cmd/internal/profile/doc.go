// Package profile has the troupe profile commands, which manage saved connections.
package profile

// Package config has the troupe config commands.
package config

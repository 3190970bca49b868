// Package plugins lists the connectors, converters and transforms of this binary.
package plugins

// Package mirror has the troupe mirror commands. The connectors are in actors/connect/mirror.
package mirror

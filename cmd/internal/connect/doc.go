// Package connect has the troupe connect commands that call a worker's REST API. Package server runs the worker.
package connect

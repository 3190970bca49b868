// Package cluster has the flags, prompts and tables of troupe cluster. The operations are in transport/admin.
package cluster

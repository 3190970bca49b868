// Package group has the flags, prompts and tables of troupe group, share, streams and txn. The operations are in
// transport/admin.
package group

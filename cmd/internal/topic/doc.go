// Package topic has the flags, prompts and tables of troupe topic. The operations are in transport/admin.
package topic

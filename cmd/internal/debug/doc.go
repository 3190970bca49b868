// Package debug has troupe why and doctor, whose rules are in transport/admin/diagnose, and the troupe debug
// commands, which read log files and collect support bundles.
package debug

// Package status has the types in which a broker reports on tiered storage, backups, restores and set-aside records.
// It is pure, and lets an admin client decode those reports without importing the broker. They are sent as JSON, so
// field names must not change.
package status

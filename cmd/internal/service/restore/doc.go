// Package restore brings a cluster or a topic back from a restore point of package partition/backup.
//
// A restore is a job in the cluster metadata (protocol.Restore). The restorer of the lowest live node does the work of
// its phase, all of which can be repeated, so it goes on after any interruption:
//
//	pending  the controller gets the topics, users, ACLs, quotas and settings
//	loading  the topics that stay local and the groups' positions are written; then all other partitions get heads in
//	         tiered storage that borrow the backup's objects, and only then do their leaders serve
//	copying  the leaders replace the borrowed objects with copies, while a pin keeps the restore point
//	done     the pin is gone, and so may the backup be
//
// A branch is a restored cluster whose original still runs. Its connectors and shared tables start paused. It may have
// only some topics, and may stay in the phase copying without copying anything.
//
// Transactional IDs and group members are not restored. Their clients initialize and join again.
package restore

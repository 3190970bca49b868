// Package archiver has the actors that write a cluster's backup, and reads one. Package points has the rules.
//
//   - The agent of each node uploads the records of the partitions that it leads. It keeps the result as drafts, which
//     count only once an entry has them.
//   - The coordinator, on the lowest live node, has all agents take their marks and finish their uploads, and then
//     writes the next entry. It is the only writer of entries.
//   - The collector, on the same node, expires restore points and deletes their objects.
//   - The auditor, also there, looks for missing, corrupt and archived objects of all retained points.
//
// None of them changes a partition or makes it wait. They only read views, so an outage of the store costs restore
// points and nothing else. If records leave a log before they are uploaded, the attempt fails and another follows.
package archiver

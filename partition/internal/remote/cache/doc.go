// Package cache serves remote records from a bounded set of local files, and has the actor that downloads them.
//
// A reader never waits for the store. If it needs a chunk or a page that is not here, it gets ErrPending, and the
// download goes on whether or not that reader returns. A reader that proceeds through a chunk has the following ones
// downloaded too, four times as many each time that it has to wait.
//
// Entries are keyed by immutable objects, so none is ever out of date. The files are not synced, and a start removes
// them. A chunk that is being read is not evicted for another: with more readers than room, they take turns instead of
// downloading the same chunks again and again. A long scan leaves only its last chunks behind.
package cache

// Package cache serves remote records from bounded memory and local files, and has the actor that downloads them.
//
// A reader never waits for the store. If it needs a chunk or a page that is not here, it gets ErrPending, and the
// download goes on whether or not that reader returns. A reader that proceeds through a chunk has the following ones
// downloaded too, four times as many each time that it has to wait.
//
// Readers get equal shares of the downloads (schedule.go) and of the space (space.go). A chunk that is evicted before
// its reader has finished it is split: the cache keeps the positions and checksums of its pieces, and downloads only
// those that are requested later.
//
// A chunk arrives in memory, and is written to a file only if it stays for a while or memory is short (memory.go). A
// scan therefore writes almost nothing, and reads continue from memory while the disk is full.
//
// Entries are keyed by immutable objects, so none is ever out of date. The files are not synced, and a start removes
// them.
package cache

// Package audit keeps the trail of a node: who asked for what, what was refused, who logged in, what changed.
//
// What it decides: the form of an entry, how entries hang together, what of the trail is kept. What it does not decide: what belongs there;
// the rooms in which things happen tell it by a Sink.
//
// # Format
//
// A directory of files of JSON lines, each named by the number of its first entry. An entry ends with the SHA-256 of the hash of the entry
// before it and of itself without its hash. So nobody can change, remove or insert an entry without making all later ones anew, and whoever
// noted one hash down (Head) can tell that even this was done, or that the end was cut off.
//
// Before a file is dropped an entry names the number with which the next one begins ("first") and the hash with which it ends itself ("follows"): on
// that the oldest entry hangs from then on.
//
// What a crash left behind the last whole entry, or from a hole of zeros on, goes at the next start into FILE.POSITION.HASH.torn, byte for byte.
//
// A Cursor reads the trail for who copies it to a topic, and Copy verifies what is there.
//
// It touches only actors/env and belongs to one caller at a time.
package audit

package main

import cmap "github.com/orcaman/concurrent-map"

// With the default of 32 shards, the first actor system of a process leaves 2.8 MiB of garbage. Only a program may
// change this variable, and only before any map exists.
func init() { cmap.SHARD_COUNT = 1 }

// Package streams kills instances of an application of actors/streams (workload.Smoke), and brokers, while they work. What they tell must be exact.
// Its other tests are those of the library that need a real group: both protocols, copies of stores, queries between instances, topics that go.
package streams

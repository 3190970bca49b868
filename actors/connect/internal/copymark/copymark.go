// Package copymark defines the headers with which postgres-cdc and mysql-cdc tell an Iceberg table what change events
// cannot: that rows have changed without events, and when all of them have been read again. Headers pass through
// converters and transforms, and other consumers ignore them.
//
// A connector has an epoch, which never falls and rises with each start. A refresh takes a new epoch as its
// generation, and then sends every row of a table. Once it has ended, a row whose last event has an epoch below the
// generation is no longer in the database. This needs no order among partitions. TRUNCATE is a refresh without rows.
//
//	__troupe.copy: v1 SOURCE EPOCH PHASE GENERATION [alone] [void] [keeps] [filters] [merges]
//	__troupe.text.FIELD: the database's text of a value that the event cannot hold
package copymark

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
)

// The names of the headers.
const (
	Header     = "__troupe.copy"
	TextPrefix = "__troupe.text."
)

// Phase says how the events of a table relate to its rows.
type Phase string

// The phases.
const (
	Steady  Phase = "steady"  // nothing is known to be missing
	Stale   Phase = "stale"   // rows have changed without events; a refresh of Generation or later repairs that
	Reading Phase = "reading" // the refresh of Generation is in progress
	Ended   Phase = "ended"   // it has sent all rows
)

// Mark is the value of Header.
type Mark struct {
	Source            string // see SourceOf
	Epoch, Generation int64
	Phase             Phase
	// Void says that the record only carries the mark. It deletes a row of a table that has none.
	Void bool
	// Alone says that the connector routes no other table to the record's topic.
	Alone bool
	// Keeps says that the connector drops deletes, so that a refresh must not remove rows either.
	Keeps bool
	// Filters says that the connector may drop any event, so that a row may be outdated.
	Filters bool
	// Merges says that the record's key lacks a column of the primary key, so that rows may share it.
	Merges bool
}

// SourceOf identifies a table by its topic before any routing, which may merge several tables.
func SourceOf(topic string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(topic))) }

func (m Mark) String() string {
	text := fmt.Sprint("v1 ", m.Source, " ", m.Epoch, " ", m.Phase, " ", m.Generation)
	if m.Alone {
		text += " alone"
	}
	if m.Void {
		text += " void"
	}
	if m.Keeps {
		text += " keeps"
	}
	if m.Filters {
		text += " filters"
	}
	if m.Merges {
		text += " merges"
	}
	return text
}

// Parse returns the zero Mark for anything but the result of String.
func Parse(text string) Mark {
	words := strings.Split(text, " ")
	if len(words) < 5 || words[0] != "v1" {
		return Mark{}
	}
	m := Mark{Source: words[1], Phase: Phase(words[3])}
	m.Alone, m.Void = slices.Contains(words[5:], "alone"), slices.Contains(words[5:], "void")
	m.Keeps = slices.Contains(words[5:], "keeps")
	m.Filters, m.Merges = slices.Contains(words[5:], "filters"), slices.Contains(words[5:], "merges")
	m.Epoch, _ = strconv.ParseInt(words[2], 10, 62) // String reveals an error
	m.Generation, _ = strconv.ParseInt(words[4], 10, 62)
	known := m.Phase == Steady || m.Phase == Stale || m.Phase == Reading || m.Phase == Ended
	if !known || len(m.Source) != 8 || m.Generation < 0 || m.Generation > m.Epoch || m.String() != text {
		return Mark{}
	}
	return m
}

package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Backup is the state of a cluster's backup, as one node knows it.
type Backup struct {
	Enabled             bool
	URL, Series         string
	Interval, Retention time.Duration
	// Coordinator writes the restore points. It is NoNode until the node has heard from one.
	Coordinator protocol.NodeID
	// Latest and Oldest are zero without a restore point. Age is that of Latest, or else of the process.
	Latest, Oldest RestorePoint
	Age            time.Duration
	// Bytes is the size of the records in the latest point. PendingBytes wait for their upload from this node.
	Bytes, PendingBytes int64
	// Pins are the restores that hold points beyond their retention.
	Pins []Pin
	// Requests and Errors count by operation: put, get, list and delete.
	Requests, Errors     map[string]int64
	Uploaded, Downloaded int64 // bytes
	// Failure says why the last attempt has made no restore point. Problem is empty if the backup is healthy.
	Failure, Problem string
	// Warning is something to know that affects no restore. It can differ between nodes.
	Warning string
	// Omitted is what Latest does not have. Each list ends after 1,000 items.
	Omitted Omissions `json:",omitzero"`
	// Damaged are the retained points that need a missing, corrupt or archived object.
	Damaged PointRanges `json:",omitempty"`
}

// PointRange is the restore points from First to Last, both included.
type PointRange struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// PointRanges are in order.
type PointRanges []PointRange

// rangesShown bounds the ranges in a text.
const rangesShown = 10

func (all PointRanges) String() string {
	var texts []string
	for _, r := range all[:min(len(all), rangesShown)] {
		texts = append(texts, fmt.Sprintf("%d to %d", r.First, r.Last))
	}
	if len(all) > rangesShown {
		texts = append(texts, "and more")
	}
	return strings.Join(texts, ", ")
}

// RestorePoint names a restore point by the sequence of its entry, which is never 0. It has nothing from after Time.
type RestorePoint struct {
	Point int64 `json:"point"`
	Time  int64 `json:"time"`
}

// Pin keeps a restore point, and all later ones, while a restore still reads it.
type Pin struct {
	Point   int64
	Restore string
	// Expires is in Unix milliseconds. A restore that takes longer creates another pin.
	Expires int64
}

// PinsPrefix begins the keys of pins within a series.
const PinsPrefix = "pins/"

// Key is that of the pin's object, whose content means nothing.
func (p Pin) Key() string {
	return fmt.Sprintf("%s%d-%s-%d", PinsPrefix, p.Point, p.Restore, p.Expires)
}

package link

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/itemstate"
)

// Kind is the type of thing that an Item describes.
type Kind string

// The kinds of items.
const (
	KindCluster Kind = "cluster"
	KindTopic   Kind = "topic"
	KindRecords Kind = "records" // of the topic that the item names
	KindSetting Kind = "setting" // TOPIC/KEY, or group/GROUP/KEY
	KindGroup   Kind = "group"
	KindMembers Kind = "members" // of the group that the item names
	KindACL     Kind = "acl"
	KindQuota   Kind = "quota"
	KindUser    Kind = "user"
)

// State says how the target compares with the source.
type State = itemstate.State

// The states of items, from best to worst.
const (
	Copied  = itemstate.Copied
	Changed = itemstate.Changed // on the target, with an intended difference
	LeftOut = itemstate.LeftOut // not on the target, as intended
	Pending = itemstate.Pending // a difference that copying or waiting resolves
	Failed  = itemstate.Failed  // a difference that needs the operator
)

// Item is one thing on the source, and what became of it.
type Item struct {
	Kind   Kind   `json:"kind"`
	Name   string `json:"name"`
	State  State  `json:"state" doc:"copied, changed, left_out, pending or failed"`
	Detail string `json:"detail,omitempty" doc:"its value on the source"`
	Reason string `json:"reason,omitempty" doc:"why the state is not copied"`
	// Unknown means that a request failed, as opposed to a difference that was found.
	Unknown bool `json:"unknown,omitempty" doc:"it is pending because a request failed"`
}

func (i Item) String() string { return fmt.Sprintf("%s %s: %s", i.Kind, i.Name, i.Reason) }

func (i Item) with(state State, format string, args ...any) Item {
	i.State, i.Reason = state, fmt.Sprintf(format, args...)
	return i
}

// orFailed is the item, or its failure if err is not nil. A transient failure is pending.
func (i Item) orFailed(err error) Item {
	if err != nil {
		i.Unknown = clusterapi.Transient(err)
		return i.with(stateOf(err), "%v", err)
	}
	return i
}

func item(kind Kind, name string) Item { return Item{Kind: kind, Name: name, State: Copied} }

// Items is a report.
type Items []Item

// In returns the items that have one of the states.
func (all Items) In(states ...State) Items {
	out := Items{}
	for _, i := range all {
		if slices.Contains(states, i.State) {
			out = append(out, i)
		}
	}
	return out
}

// Differences returns the items that are pending or failed.
func (all Items) Differences() Items { return all.In(Pending, Failed) }

// Sorted sorts the items in place and removes duplicates.
func (all Items) Sorted() Items {
	slices.SortFunc(all, func(a, b Item) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Reason, b.Reason))
	})
	return slices.Compact(all)
}

// Accepting marks the differences that accept matches as changed, in place. accept may be nil.
func (all Items) Accepting(accept func(Item) bool) Items {
	for n, i := range all {
		if accept != nil && (i.State == Pending || i.State == Failed) && accept(i) {
			all[n] = i.with(Changed, "accepted: %s", i.Reason)
		}
	}
	return all
}

// Consistent removes, in place, the copied items of things that another item lists as changed or different.
func (all Items) Consistent() Items {
	differs := map[Item]bool{}
	for _, i := range all.In(Changed, Pending, Failed) {
		differs[item(i.Kind, i.Name)] = true
	}
	return slices.DeleteFunc(all, func(i Item) bool { return i.State == Copied && differs[item(i.Kind, i.Name)] })
}

// leftOut marks the differences as left out, in place.
func (all Items) leftOut(why string) Items {
	for n, i := range all {
		if i.State == Pending || i.State == Failed {
			all[n] = i.with(LeftOut, "%s: %s", why, i.Reason)
		}
	}
	return all
}

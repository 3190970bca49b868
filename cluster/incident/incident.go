// Package incident records the recent problems of a node's clients: rejected requests, delays, and the causes of group
// rebalances. Operators use them to diagnose slow clients.
//
// What it decides: what is one incident that happened again, and what is forgotten. What it does not decide: what is an incident, which the rooms say in which
// things happen, and who may hear of it.
//
// It is no trail: it is in memory, bounded, and gone with the process. The audit trail (cluster/audit) and the log are what stays.
package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/capacity"
)

// Kind is what happened, in a word.
type Kind string

// Kinds of incidents.
const (
	Rebalanced Kind = "rebalanced" // a group shares its partitions anew
	Refused    Kind = "refused"    // a request was answered by an error, or a login failed
	Throttled  Kind = "throttled"  // a client had to wait because of a quota
	Ended      Kind = "ended"      // a connection was ended by the broker
)

// Why a group shares its partitions anew, as Case.Why has it.
const (
	Joined     = "joined"
	Left       = "left"
	Silent     = "session ended"      // session.timeout.ms went by without a heartbeat
	Late       = "did not join again" // within rebalance.timeout.ms, which is max.poll.interval.ms of Kafka's clients
	Unrevoked  = "did not give up its partitions"
	Subscribed = "subscribes to other topics"
	Topics     = "topics changed"
	Other      = "other"
)

// Causes are all of them.
var Causes = [...]string{Joined, Left, Silent, Late, Unrevoked, Subscribed, Topics, Other}

// Case is what an incident is about. What has the same Case is the same incident, again.
type Case struct {
	Kind    Kind                 `json:"kind"`
	Of      protocol.ACLResource `json:"of,omitempty"`   // the kind of the resource it is about; 0: of none
	Name    string               `json:"name,omitempty"` // of that resource
	User    string               `json:"user,omitempty"` // principal
	Client  string               `json:"client,omitempty"`
	Address string               `json:"address,omitempty"`
	What    string               `json:"what,omitempty"` // the request, the quota, the way to log in
	Why     string               `json:"why,omitempty"`  // the name of an error, or one of the reasons above
}

// Incident is what happened, and how often.
type Incident struct {
	Case
	Detail string        `json:"detail,omitempty"` // of the last time, for people
	First  time.Time     `json:"first"`            // since it happens
	Last   time.Time     `json:"last"`
	Times  int64         `json:"times"`
	Waited time.Duration `json:"waited,omitempty"` // because of it, in all
}

// Sink takes what just happened, with Last set, on any thread, and does not block. A nil one means that nobody remembers.
type Sink func(Incident)

const (
	// bookMax bounds the incidents of each kind that are remembered, about 500 bytes each; textMax each text, in bytes.
	bookMax, textMax = 500, 256
	// quiet is after how long something that happens again is a new incident.
	quiet = time.Hour
)

// Book has the incidents of a node. The zero value is empty. Not safe for concurrent use.
type Book struct{ kinds map[Kind]map[Case]*Incident }

// Add remembers what happened. Where there is no room, the client with the most incidents loses the one that is over
// for longest: no kind pushes out another, and no client all others.
func (b *Book) Add(i Incident) {
	for _, text := range []*string{&i.Name, &i.User, &i.Client, &i.Address, &i.What, &i.Why, &i.Detail} {
		if len(*text) > textMax {
			*text = strings.ToValidUTF8((*text)[:textMax], "") + "..."
		}
	}
	if b.kinds == nil {
		b.kinds = map[Kind]map[Case]*Incident{}
	}
	book := b.kinds[i.Kind]
	if book == nil {
		book = map[Case]*Incident{}
		b.kinds[i.Kind] = book
	}
	known := book[i.Case]
	if known == nil || i.Last.Sub(known.Last) > quiet {
		if known == nil && len(book) >= bookMax {
			delete(book, oldest(book, i.Last))
		}
		i.First, i.Times = i.Last, 1
		book[i.Case] = &i
		return
	}
	known.Times++
	known.Waited += i.Waited
	known.Last, known.Detail = i.Last, i.Detail
}

func oldest(book map[Case]*Incident, now time.Time) (out Case) {
	counts := map[capacity.User]int{}
	for _, i := range book {
		counts[capacity.OfClient(i.Client)]++
	}
	var least *Incident
	most := 0
	for at, i := range book {
		count := counts[capacity.OfClient(i.Client)]
		if now.Sub(i.Last) > quiet {
			count = len(book) + 1 // it is no longer shown
		}
		if count > most || count == most && i.Last.Before(least.Last) {
			out, least, most = at, i, count
		}
	}
	return out
}

// About are the incidents of the last hour in which a name has a part, the newest first: as a resource, a client, a user (with or without its type) or an address.
func (b *Book) About(name string, now time.Time) (out []Incident) {
	for _, book := range b.kinds {
		for _, i := range book {
			if now.Sub(i.Last) <= quiet && i.concerns(name) {
				out = append(out, *i)
			}
		}
	}
	slices.SortFunc(out, func(x, y Incident) int {
		return cmp.Or(y.Last.Compare(x.Last), cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Why, y.Why), cmp.Compare(x.Client, y.Client), cmp.Compare(x.Address, y.Address), cmp.Compare(x.Name, y.Name))
	})
	return out
}

func (c *Case) concerns(name string) bool {
	_, user, _ := strings.Cut(c.User, ":")
	return name != "" && slices.Contains([]string{c.Name, c.User, user, c.Client, c.Address}, name)
}

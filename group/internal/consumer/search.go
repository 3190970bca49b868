package consumer

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/pattern"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
)

const (
	// regexesMax bounds the different expressions of a group: many steps go through all of them. Kafka has no such bound.
	regexesMax = 1000
	// searchWork bounds the matching in one step, in nodes of an expression times bytes of names: about 60 ms if all nodes have to do with all bytes. The rest
	// follows by Tick, after searchPause each, which is longer: else a turn of the actor could have many steps. An ordinary expression and 10,000 topics are one step.
	searchWork  = 10_000_000
	searchPause = 100 * time.Millisecond
	// compileWork and nameWork are what an expression and a name count for beside that.
	compileWork = searchWork / 8
	nameWork    = 50
	// matchSize is the bytes that each member counts for with each topic that its expression matches: the assignor is told of every such pair.
	matchSize = 16
)

// search is the matching of all topics against one expression.
type search struct {
	expression string
	by         acl.Client // the member whose heartbeat began it
	from       string     // the name to go on with
	found      []string
}

// matchesWeight is the size of what an expression matches, in bytes.
func matchesWeight(topics []string, members int) int {
	return step.TopicsWeight(topics) + matchSize*members*len(topics)
}

// resolve begins to match the expressions that are new, or all, goes on for searchWork, and writes what is found to differ. What the node has no room for
// is not taken: the expression matches what it did, until it is matched again. To refuse who brought it would be a step without records, and one turn has thousands of those.
func (g *Group) resolve(now step.Now, ch *change, all bool, out *step.Out) {
	g.beginSearches(ch, all)
	g.searchAt = now.Mono + searchPause
	for work := searchWork; len(g.searches) > 0 && work > 0; {
		s := g.searches[0]
		done := g.match(s, now.Image, &work)
		if !done && now.HasRoom(0) { // what it has found is in Weight
			return
		}
		g.searches = slices.Delete(g.searches, 0, 1)
		r := g.regexes[s.expression]
		if r == nil {
			r = &regex{members: 1}
		}
		if done && r.resolved && slices.Equal(s.found, r.topics) {
			continue
		}
		more := max(0, matchesWeight(s.found, r.members)-matchesWeight(r.topics, r.members))
		if !done || more > 0 && !now.HasRoom(more) {
			continue
		}
		g.finding += more
		ch.resolved, ch.bump = append(ch.resolved, resolution{s.expression, s.found}), true
		out.Records = append(out.Records, g.regexRecord(s.expression, s.found, now.Image.TopologyOffset, now.Wall.UnixMilli()))
	}
}

// beginSearches also ends those for expressions that nobody has after the change.
func (g *Group) beginSearches(ch *change, all bool) {
	used, begun := g.regexesInUse(ch), map[string]bool{}
	g.searches = slices.DeleteFunc(g.searches, func(s *search) bool {
		_, begun[s.expression] = slices.BinarySearch(used, s.expression)
		return !begun[s.expression]
	})
	for _, expression := range used {
		if r := g.regexes[expression]; ch.asks != nil && !begun[expression] && (all || r == nil || !r.resolved) {
			by := acl.ClientAt(ch.asks.Principal, ch.asks.Address)
			by.Groups = acl.NewGroups(ch.asks.Groups)
			g.searches = append(g.searches, &search{expression: expression, by: by})
		}
	}
}

// match goes on through the topics while there is work left, for one at least, and reports whether it came to their end. It finds none that the member who asked
// may not describe. An expression in the log that cannot be understood matches nothing. Source: GroupMetadataManager.filterTopicDescribeAuthorizedTopics.
func (g *Group) match(s *search, img *image.Image, work *int) (done bool) {
	*work -= compileWork
	re, err := pattern.Whole(s.expression) // not kept: it may take ten thousand times the bytes that count for its member
	if err != nil {
		return true
	}
	weight, done := pattern.Weight(s.expression), true
	img.EachTopicFrom(s.from, func(t *image.Topic) bool {
		if re.MatchString(t.Name) && g.sees(img, s, t.Name) {
			s.found = append(s.found, t.Name)
		}
		if *work -= nameWork + weight*len(t.Name); *work <= 0 {
			s.from, done = t.Name+"\x00", false
		}
		return done
	})
	return done
}

func (g *Group) sees(img *image.Image, s *search, topic string) bool {
	return g.cfg.Rights == nil || s.by.Principal == "" || g.cfg.Rights.Decide(img.ACLs(), s.by,
		acl.Action{Operation: protocol.ACLDescribe, Resource: protocol.ACLTopic, Name: topic}).Allowed
}

// lookAnew forgets what a step saw of the topics, as that is not written.
func (g *Group) lookAnew() { g.topology, g.searches, g.finding = neverLooked, nil, 0 }

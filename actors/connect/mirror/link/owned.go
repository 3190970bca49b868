package link

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/invariant"
)

// action is what to do about one ACL, quota, user or group setting.
type action uint8

const (
	agree    action = iota
	write           // or delete, if the source has no value
	ignore          // it belongs to the target
	conflict        // each side has its own value
	hold            // the sides differ, but applications use it on the target
)

// decide compares a value on both sides with those that the link wrote. "" means absent.
func decide(source, target string, written []string, inUse bool) action {
	owned := slices.Contains(written, target)
	switch {
	case source == target:
		return agree
	case source == "" && !owned:
		return ignore
	case target == "" && len(written) == 0:
		return write
	case inUse:
		return hold
	case target == "" || owned:
		return write
	}
	return conflict
}

// table is one kind of named values on both clusters.
type table struct {
	kind           Kind
	source, target map[string]string
	inUse          func(name string) bool
	// write gives the target the source's values of these names, and returns an error for each that failed.
	write func(names []string) map[string]error
}

// unconfirmed follows the values of a name while its write has an unknown outcome.
const unconfirmed = "?"

func (l *Link) syncTable(ctx context.Context, t table, apply bool) (out Items, _ error) {
	prefix, records := keyOwned+string(t.kind)+"/", map[string]any{}
	all, replaced := collect.Union(collect.SortedKeys(t.source), l.store.Names(prefix)), map[string]string{}
	for _, name := range all {
		if has := t.target[name]; has != "" && has != t.source[name] {
			replaced[name] = has
		}
	}
	needed, err := l.neededByOthers(ctx, t.kind, replaced)
	if err == nil && apply {
		err = l.recordNeeds(ctx, t.kind, t.source)
	}
	if err != nil {
		return nil, err
	}
	var names []string
	for _, name := range all {
		var written []string
		l.store.Get(prefix+name, &written)
		source, target := t.source[name], t.target[name]
		i := Item{Kind: t.kind, Name: name, State: Copied, Detail: source}
		switch act := decide(source, target, written, t.inUse(name) && !slices.Contains(written, unconfirmed)); {
		case act == ignore || act == agree && source == "":
			records[prefix+name] = nil
		case act == agree:
			out = append(out, i)
			if len(written) > 0 {
				records[prefix+name] = []string{source}
			}
		case act == hold:
			out = append(out, i.with(Changed, "%s; it is in use on the target", difference(source, target)))
		case act == conflict:
			out = append(out, i.with(Failed, "%s, which has its own value; delete that to copy it",
				difference(source, target)))
		case needed[name]:
			out = append(out, i.with(Changed, "%s; %s", difference(source, target), neededByAnother))
		case !apply:
			out = append(out, i.with(Pending, "%s", difference(source, target)))
		default:
			invariant.Check(target == "" || slices.Contains(written, target),
				"replacing the target's own %s %s", t.kind, name)
			names, records[prefix+name] = append(names, name), []string{target, source, unconfirmed}
		}
	}
	if !apply {
		return out, nil
	}
	if err := l.store.commit(ctx, records); err != nil || len(names) == 0 {
		return out, err
	}
	failures := t.write(names)
	for _, name := range names {
		source, err := t.source[name], failures[name]
		if source != "" || err != nil {
			out = append(out, Item{Kind: t.kind, Name: name, State: Copied, Detail: source}.orFailed(err))
		}
		if err == nil { // the old value stays, because a broker with stale metadata may still report it
			records[prefix+name] = []string{t.target[name], source}
		}
	}
	return out, l.store.commit(ctx, records)
}

func difference(source, target string) string {
	switch {
	case source == "":
		return "deleted on the source"
	case target == "":
		return notOnTarget
	}
	return source + " on the source, " + target + " on the target"
}

// inService reports whether any application has been cut over.
func (l *Link) inService() bool {
	for _, t := range l.store.Transfers() {
		if t.Phase != RolledBack {
			return true
		}
	}
	return len(l.store.Names(keyMoved)) > 0
}

// eachName adapts a function of one name to table.write.
func eachName(f func(name string) error) func([]string) map[string]error {
	return func(names []string) map[string]error {
		out := map[string]error{}
		for i, err := range collect.Parallel(names, f) {
			out[names[i]] = err
		}
		return out
	}
}

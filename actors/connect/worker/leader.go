package worker

import (
	"context"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/mutation"
)

// sharing is what the leader decided last, and what that rested on.
type sharing struct {
	want    []lease
	held    map[string]bool // connectors whose tasks wait until all from before are shut out
	members []member
	given   map[string][]lease
}

// lead shares the tasks of the group. Whoever led before can write nothing any more when it looks.
func (w *Worker) lead(ctx context.Context, members []member) (map[string][]lease, error) {
	w.mu.Lock()
	if w.office != nil && w.office.over.Load() {
		w.resign()
	}
	o, had := w.office, w.office != nil
	w.mu.Unlock()
	if !had {
		var err error
		if o, err = takeOffice(ctx, &w.Config); err != nil {
			return nil, err
		}
	}
	if err := w.notes.catchUp(ctx, w.notes.configs); err != nil {
		if !had {
			o.leave() // what was written under the last one may not be known
		}
		return nil, err
	}
	s := w.plan()
	s.members, s.given = members, share(s.want, members, func(connector string) bool { return s.held[connector] })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.office, w.shared = o, s
	return s.given, nil
}

// plan is what there is to share now.
func (w *Worker) plan() sharing {
	return look(w.notes, func(known *ledger) sharing {
		s := sharing{want: known.wanted(w.once), held: map[string]bool{}}
		for _, l := range s.want {
			if e := known.connectors[l.Connector]; e.unfenced() && w.once(e.applied) {
				s.held[l.Connector] = true
			}
		}
		return s
	})
}

// resign is for who does not lead any more. Called with mu held.
func (w *Worker) resign() {
	if w.office != nil {
		w.running.Go(w.office.leave)
	}
	w.office = nil
}

// conduct does the leader's part of arrange: every connector has its unit, and the group meets when there is something to share anew. Called with mu held.
func (w *Worker) conduct() {
	goals := map[string]entry{}
	if w.leads() {
		goals = look(w.notes, func(known *ledger) map[string]entry {
			for _, name := range known.names() {
				goals[name] = *known.connectors[name]
			}
			return goals
		})
	}
	for name, u := range w.connectors {
		if e, ok := goals[name]; !ok || e.configured != u.configured || e.goal() != u.goal {
			u.stop(nil)
		}
	}
	for name, e := range goals {
		if w.connectors[name] == nil {
			u := &connectorUnit{configured: e.configured, goal: e.goal()}
			w.connectors[name] = u
			w.direct(name, u, e)
		}
	}
	if !w.leads() || mutation.Is(mutation.ChangeUnshared) {
		return
	}
	if s := w.plan(); !slices.Equal(s.want, w.shared.want) || !maps.Equal(s.held, w.shared.held) {
		w.group.rejoin()
	}
}

// leads reports whether this worker is the leader. Called with mu held.
func (w *Worker) leads() bool {
	return w.office != nil && w.member != "" && w.leader == w.member && !w.stopping
}

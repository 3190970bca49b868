package network

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/simulations/chaos"
	"github.com/troupe-broker/troupe/simulations/internal/wire"
)

// fault is one way to break something. What strike returns ends it; the note says whom it struck.
type fault struct {
	name string
	// alone: nothing else may be broken meanwhile. One disk of three may lie, not two.
	alone  bool
	strike func(w *world, node int) (note string, end func() error, err error)
}

// faults are struck in turn, each time in another order. Hosts count from 1 like nodes; host 0 is that of the clients.
var faults = []fault{
	{name: "a node hears and says nothing", strike: func(w *world, node int) (string, func() error, error) {
		return w.cut(wire.Way{Cut: true}, []int{node}, w.others(node, true), true, true)
	}},
	{name: "a leader hears clients and no other node", strike: func(w *world, node int) (string, func() error, error) {
		return w.cut(wire.Way{Cut: true}, []int{node}, w.others(node, false), true, true)
	}},
	{name: "two halves", strike: func(w *world, node int) (string, func() error, error) {
		some := w.others(node, false)
		return w.cut(wire.Way{Cut: true}, append([]int{node}, some[:len(some)/2]...), some[len(some)/2:], true, true)
	}},
	{name: "a node hears nothing and is heard", strike: func(w *world, node int) (string, func() error, error) {
		return w.cut(wire.Way{Cut: true}, []int{node}, w.others(node, w.rng.IntN(2) == 0), false, true)
	}},
	{name: "a node hears and is not heard", strike: func(w *world, node int) (string, func() error, error) {
		return w.cut(wire.Way{Cut: true}, []int{node}, w.others(node, w.rng.IntN(2) == 0), true, false)
	}},
	{name: "the controller and one node do not hear each other", strike: func(w *world, node int) (string, func() error, error) {
		controller := chaos.ControllerOf(w.ctx, w.admin) + 1
		if controller == 0 || controller == node {
			controller = 1 + node%w.Nodes
		}
		return w.cut(wire.Way{Cut: true}, []int{node}, []int{controller}, true, true)
	}},
	{name: "a node is far away, by a thin cable", strike: func(w *world, node int) (string, func() error, error) {
		return w.cut(wire.Way{Delay: time.Duration(20+w.rng.IntN(200)) * time.Millisecond, Rate: 256 << 10}, []int{node}, w.others(node, true), true, true)
	}},
	{name: "a node has a bad cable", strike: func(w *world, node int) (string, func() error, error) {
		return w.cut(wire.Way{Loss: 0.05 + w.rng.Float64()/4}, []int{node}, w.others(node, true), true, true)
	}},
	{name: "kill -9", strike: func(w *world, node int) (string, func() error, error) { return w.process(chaos.Killed, node) }},
	{name: "SIGTERM", strike: func(w *world, node int) (string, func() error, error) { return w.process(chaos.Stopped, node) }},
	{name: "SIGSTOP", strike: func(w *world, node int) (string, func() error, error) { return w.process(chaos.Halted, node) }},
	{name: "a machine is gone and comes back", strike: crash},
	{name: "a full disk", strike: fill},
	{name: "flipped bits", alone: true, strike: rot},
}

// others are all hosts but that of a node, in any order; with the clients' or without.
func (w *world) others(node int, clients bool) (out []int) {
	for _, i := range w.rng.Perm(w.Nodes) {
		if i+1 != node {
			out = append(out, i+1)
		}
	}
	if clients {
		out = append(out, 0)
	}
	return out
}

// cut has packets between two groups of hosts go some way, out of the first or into it or both. The smaller group of nodes may not hear what the others decide.
func (w *world) cut(way wire.Way, these, those []int, out, in bool) (string, func() error, error) {
	nodes := len(those)
	if slices.Contains(those, 0) {
		nodes--
	}
	if len(these) <= nodes {
		w.suspect(these...)
	}
	if nodes <= len(these) {
		w.suspect(those...)
	}
	set := func(way wire.Way) {
		for _, a := range these {
			for _, b := range those {
				if out {
					w.net.Set(a, b, way)
				}
				if in {
					w.net.Set(b, a, way)
				}
			}
		}
	}
	set(way)
	return fmt.Sprintf("%v and %v, %+v", these, those, way), func() error { set(wire.Way{}); return nil }, nil
}

func (w *world) process(s chaos.Strike, node int) (string, func() error, error) {
	if s.Name == chaos.Halted.Name {
		w.suspect(node)
	}
	s.Strike(w.cluster, node-1)
	return fmt.Sprint("node ", node), func() error { return s.Heal(w.cluster, node-1) }, nil
}

// crash takes the network first, so that nobody is told that the process has ended.
func crash(w *world, node int) (string, func() error, error) {
	note, join, err := w.cut(wire.Way{Cut: true}, []int{node}, w.others(node, true), true, true)
	w.cluster.Kill(node - 1)
	return note, func() error { return errors.Join(join(), w.cluster.Start(node-1)) }, err
}

// fill leaves the last node, which has a small file system of its own, without room.
func fill(w *world, _ int) (string, func() error, error) {
	name := filepath.Join(w.data(w.Nodes-1), "ballast")
	f, err := os.Create(name)
	if err != nil {
		return "", nil, err
	}
	defer f.Close()
	wrote, page := 0, make([]byte, 1<<20)
	for err == nil {
		var n int
		n, err = f.Write(page)
		wrote += n
		if errors.Is(err, syscall.ENOSPC) && len(page) > 1 {
			page, err = page[:len(page)/2], nil
		}
	}
	if !errors.Is(err, syscall.ENOSPC) {
		return "", nil, err
	}
	return fmt.Sprintf("node %d, by %d MB", w.Nodes, wrote>>20), func() error { return os.Remove(name) }, nil
}

// rot ends a node, flips single bits in segments of partitions that it has, and starts it again.
func rot(w *world, node int) (string, func() error, error) {
	w.cluster.Kill(node - 1)
	end := func() error { return w.cluster.Start(node - 1) }
	segments, err := filepath.Glob(filepath.Join(w.data(node-1), "*", "*.log"))
	if err != nil {
		return "", end, err
	}
	flipped := []string{fmt.Sprint("node ", node)}
	for _, i := range w.rng.Perm(len(segments)) {
		if len(flipped) > 3 {
			break
		}
		if strings.HasPrefix(filepath.Base(filepath.Dir(segments[i])), "__cluster_metadata") {
			continue // damage there stops the start: the cluster's word is not to be guessed
		}
		at, err := flip(segments[i], w.rng)
		if err != nil {
			return "", end, err
		}
		if at >= 0 {
			flipped = append(flipped, fmt.Sprintf("%s/%s at %d", filepath.Base(filepath.Dir(segments[i])), filepath.Base(segments[i]), at))
		}
	}
	return strings.Join(flipped, ", "), end, nil
}

// flip changes one bit of a file and returns where; -1 if there is none.
func flip(name string, rng *rand.Rand) (at int64, err error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return -1, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return -1, err
	}
	at = rng.Int64N(info.Size())
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		return at, err
	}
	b[0] ^= 1 << rng.IntN(8)
	_, err = f.WriteAt(b[:], at)
	return at, err
}

// chosen are the faults of this run.
func (w *world) chosen() (out []fault) {
	for _, f := range faults {
		if len(w.Only) == 0 || slices.ContainsFunc(w.Only, func(name string) bool { return strings.HasPrefix(f.name, name) }) {
			out = append(out, f)
		}
	}
	return out
}

// suspect notes nodes that may be replaced without hearing of it, until all is whole again.
func (w *world) suspect(nodes ...int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, node := range nodes {
		w.suspects[node] = true
	}
}

// suspected are the nodes that may have been replaced and not heard of it.
func (w *world) suspected() map[int]bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.suspects)
}

// strike breaks one thing after the other until the span is over, and lets the cluster get over most of them in peace.
func (w *world) strike() (struck map[string]int, err error) {
	struck = map[string]int{}
	all := w.chosen()
	for began := time.Now(); len(all) > 0 && time.Since(began) < w.Span && w.ctx.Err() == nil; {
		for _, i := range w.rng.Perm(len(all)) {
			f, node := all[i], 1+w.rng.IntN(w.Nodes)
			if f.alone {
				if err := w.whole(); err != nil {
					return struck, fmt.Errorf("before %q: %w", f.name, err)
				}
			}
			if time.Since(began) >= w.Span || w.ctx.Err() != nil {
				break
			}
			w.silence.Pause()
			note, end, err := f.strike(w, node)
			if err != nil {
				return struck, fmt.Errorf("%s: %w", f.name, err)
			}
			struck[f.name]++
			at := time.Now()
			w.rest(w.Fault + time.Duration(w.rng.Int64N(int64(2*w.Fault))))
			healed := time.Now()
			if err := end(); err != nil {
				return struck, fmt.Errorf("after %q (%s): %w", f.name, note, err)
			}
			peace := "at once the next"
			if f.alone || w.rng.IntN(3) > 0 {
				if err := w.whole(); err != nil {
					return struck, fmt.Errorf("after %q (%s): %w", f.name, note, err)
				}
				peace = fmt.Sprintf("whole %v later", time.Since(healed).Round(time.Millisecond))
			}
			w.Progress("%s %s (%s) for %v, %s; a partition paused for %v; %d acknowledged", at.UTC().Format("15:04:05.000"), f.name, note,
				healed.Sub(at).Round(time.Millisecond), peace, w.silence.Pause().Round(time.Millisecond), w.book.acked())
		}
	}
	return struck, nil
}

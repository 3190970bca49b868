package task

import (
	"context"

	"github.com/troupe-broker/troupe/actors/connect"
)

// poll asks the source for what comes next. One that lingers is not waited for when the task is to pause.
func (w *source) poll(ctx context.Context) (records []connect.Record, err error) {
	if !w.Plugin.Lingers {
		return w.from.Poll(ctx)
	}
	w.Pause.interrupts(ctx, func(ctx context.Context) {
		if records, err = w.from.Poll(ctx); ctx.Err() != nil && err != nil {
			records, err = nil, nil
		}
	})
	return records, err
}

// interrupts calls do with a context that also ends when the task is to pause.
func (p *Pause) interrupts(ctx context.Context, do func(context.Context)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for paused, changed := p.get(); !paused; paused, changed = p.get() {
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
		}
	}()
	do(ctx)
}

package worker

import (
	"context"
	"net/http"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// Verifier is a Herder that can compare the tables of a pipeline.
type Verifier interface {
	// Verify calls report as each table progresses, and last with Done.
	Verify(ctx context.Context, source, sink string, o task.VerifyOptions, report func(connect.TableReport)) error
}

// Verify implements Verifier.
func (w *Worker) Verify(
	ctx context.Context, source, sink string, o task.VerifyOptions, report func(connect.TableReport),
) error {
	var specs [2]task.Spec
	for i, name := range []string{source, sink} {
		e, err := w.known(name)
		if err != nil {
			return err
		}
		specs[i], _, err = w.spec(name, e.config)
		if err != nil {
			return refuse(http.StatusBadRequest, "%s: %v", name, err)
		}
	}
	hide := func(text string) string { return specs[0].Hide(specs[1].Hide(text)) }
	err := task.Verify(ctx, specs[0], specs[1], o, func(r connect.TableReport) {
		r.Error = hide(r.Error)
		report(r)
	})
	if err != nil {
		return refuse(http.StatusBadRequest, "Cannot verify: %s", hide(err.Error()))
	}
	return nil
}

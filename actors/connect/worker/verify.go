package worker

import (
	"context"
	"errors"
	"net/http"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/task"
)

// Verifier is a Herder that can compare the tables of a pipeline.
type Verifier interface {
	// Verify calls report as each table progresses, and last with Done. Without a sink, it compares the source with
	// the Iceberg tables of the brokers.
	Verify(ctx context.Context, source, sink string, o task.VerifyOptions, report func(connect.TableReport)) error
}

// Verify implements Verifier.
func (w *Worker) Verify(
	ctx context.Context, source, sink string, o task.VerifyOptions, report func(connect.TableReport),
) error {
	names := []string{source, sink}
	if sink == "" {
		names = names[:1]
	}
	specs := make([]task.Spec, len(names))
	for i, name := range names {
		e, err := w.known(name)
		if err != nil {
			return err
		}
		specs[i], _, err = w.spec(name, e.config)
		if err != nil {
			return refuse(http.StatusBadRequest, "%s: %v", name, err)
		}
	}
	hide := func(text string) string { return specs[0].Hide(specs[len(specs)-1].Hide(text)) }
	hidden := func(r connect.TableReport) {
		r.Error = hide(r.Error)
		report(r)
	}
	var err error
	switch {
	case sink != "":
		err = task.Verify(ctx, specs[0], specs[1], o, hidden)
	case w.VerifyTables != nil:
		err = task.VerifyBrokerTables(ctx, specs[0], w.VerifyTables, o, hidden)
	default:
		err = errors.New("this worker cannot read the Iceberg tables of the brokers: name a sink")
	}
	if err != nil {
		return refuse(http.StatusBadRequest, "Cannot verify: %s", hide(err.Error()))
	}
	return nil
}

// Command counter is a Streams application with a disk store, built against both a release and the current tree.
//
//	counter BROKER STATE-DIRECTORY HTTP-ADDRESS
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/disk"
	"github.com/troupe-broker/troupe/actors/streams/instance"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	b := streams.NewBuilder("counter")
	visits := streams.From(b, streams.Topic[string, string]{Name: "visits"})
	counts := streams.Count(streams.GroupBy(visits, func(_, page string) string { return page }), "counts")
	// A static member of a classic group replaces its killed predecessor without waiting for the session timeout.
	app, err := instance.Start(ctx, b, instance.Config{
		Brokers: os.Args[1:2], Stores: disk.In(os.Args[2]), Endpoint: os.Args[3],
		Protocol: instance.Classic, InstanceID: "counter",
	})
	if err != nil {
		log.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/", app.Handler())
	mux.HandleFunc("/restored", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, app.Stats.Restored.Load())
	})
	mux.HandleFunc("/count/{page}", func(w http.ResponseWriter, r *http.Request) {
		count, _, err := instance.Get(r.Context(), app, counts, r.PathValue("page"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprint(w, count)
	})
	go func() { log.Fatal(http.ListenAndServe(os.Args[3], mux)) }()
	<-ctx.Done()
	if err := app.Stop(context.Background()); err != nil {
		log.Fatal(err)
	}
}

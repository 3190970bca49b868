// Command means is a Streams application whose aggregate has a derived, unexported field. It processes one record of
// the topic samples, and prints the mean that each store has then.
//
//	means BROKER STORE...
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
)

type statistics struct{ Sum, N, mean int }

func add(s statistics, sample int) statistics {
	s.Sum += sample
	s.N++
	s.mean = s.Sum / s.N
	return s
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	stores, results := os.Args[2:], make(chan string, 100)
	b := streams.New("means") //nolint:staticcheck // this program is also built with earlier releases
	samples := streams.From(b, streams.Topic[string, int]{Name: "samples", Value: streams.JSON[int]()})
	for _, store := range stores {
		updates := streams.Updates(streams.Aggregate(streams.GroupByKey(samples), store, add))
		streams.Peek(updates, func(r streams.Record[string, statistics]) {
			results <- fmt.Sprint(store, "=", r.Value.mean)
		})
	}
	app, err := instance.Start(ctx, b, instance.Config{Brokers: os.Args[1:2], Protocol: instance.Classic})
	if err != nil {
		log.Fatal(err)
	}
	for range stores {
		select {
		case result := <-results:
			fmt.Println(result)
		case <-ctx.Done():
			log.Fatal(ctx.Err())
		}
	}
	if err := app.Stop(ctx); err != nil {
		log.Fatal(err)
	}
}

// Command protoactor shows plain protoactor-go actors as clients. It produces its arguments to the topic "words". One
// actor copies them to "shouts" in capitals, exactly once, and another prints that topic.
//
//	troupe dev
//	go run ./cmd/example/protoactor tea coffee
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/protoclient"
)

const timeout = 10 * time.Second

func main() {
	address := flag.String("address", "localhost:9092", "the address of a Kafka listener")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *address, flag.Args(), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "protoactor:", err)
		os.Exit(1)
	}
}

// run works until ctx ends.
func run(ctx context.Context, address string, words []string, out io.Writer) error {
	system := actor.NewActorSystem()
	connecting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client, err := protoclient.Connect(connecting, system, protoclient.Config{Addresses: []string{address}})
	if err != nil {
		return err
	}
	err = errors.Join(produce(system, client, words), startShouter(system, client), startPrinter(system, client, out))
	if err == nil {
		<-ctx.Done()
	}
	closing, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return errors.Join(err, client.Close(closing))
}

func produce(system *actor.ActorSystem, client *protoclient.Client, words []string) error {
	producer, err := client.NewProducer(protoclient.ProducerConfig{})
	if err != nil {
		return err
	}
	for _, word := range words {
		record := &protoclient.Produce{Topic: "words", Key: []byte(word), Value: []byte(word)}
		future := system.Root.RequestFuture(producer, record, timeout)
		if _, err := protoclient.Await[protoclient.Produced](future); err != nil {
			return err
		}
	}
	return nil
}

// startShouter spawns a group member that commits its output and its input offsets in one transaction.
func startShouter(system *actor.ActorSystem, client *protoclient.Client) error {
	producer, err := client.NewProducer(protoclient.ProducerConfig{TransactionalID: "shouter-1"})
	if err != nil {
		return err
	}
	shouter := system.Root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case *protoclient.Batch:
			txn := &protoclient.Transaction{Ack: []*protoclient.Batch{m}}
			for _, r := range m.Records {
				shout := &protoclient.Produce{Topic: "shouts", Key: r.Key, Value: bytes.ToUpper(r.Value)}
				txn.Produce = append(txn.Produce, shout)
			}
			ctx.Request(producer, txn)
		case error:
			ctx.Logger().Error("cannot copy", "error", m)
			if errors.Is(m, protocol.ProducerFenced) {
				ctx.Stop(ctx.Self()) // a newer process has the transactional ID
			}
		}
	}))
	words := protoclient.Subscription{Topics: []string{"words"}, Group: "shouters", ReadCommitted: true}
	_, err = client.Subscribe(shouter, words)
	return err
}

// startPrinter spawns an actor that reads a whole topic without a group.
func startPrinter(system *actor.ActorSystem, client *protoclient.Client, out io.Writer) error {
	printer := system.Root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		if batch, ok := ctx.Message().(*protoclient.Batch); ok {
			for _, r := range batch.Records {
				_, _ = fmt.Fprintf(out, "%s\n", r.Value)
			}
			batch.Ack()
		}
	}))
	_, err := client.Subscribe(printer, protoclient.Subscription{Topics: []string{"shouts"}, ReadCommitted: true})
	return err
}

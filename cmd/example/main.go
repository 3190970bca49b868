// Command example is an application made of actors, to copy from: it reads a topic as a member of a group and writes every record to another topic,
// in capitals, exactly once, whoever dies meanwhile. Several of it share the work, each under a name of its own; one that is started again under its
// name ends what the one before it left open.
//
//	example -brokers a:9092,b:9092 -from orders -to shouts -name shouter-1
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/native"
)

// wait bounds the way to the cluster, and the goodbye.
const wait = 30 * time.Second

func main() {
	brokers := flag.String("brokers", "localhost:9092", "bootstrap addresses, host:port separated by commas")
	from, to := flag.String("from", "orders", "topic to read"), flag.String("to", "shouts", "topic to write to")
	name := flag.String("name", "shouter-1", "of this one among those that share the work: its transactional.id")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, native.Config{Addresses: strings.Split(*brokers, ",")}, *from, *to, *name); err != nil {
		fmt.Fprintln(os.Stderr, "example:", err)
		os.Exit(1)
	}
}

// run copies until ctx ends, and then leaves in good order.
func run(ctx context.Context, c native.Config, from, to, name string) error {
	connecting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	cluster, err := native.Connect(connecting, c)
	if err != nil {
		return err
	}
	system, ended := cluster.System(), make(chan protocol.Fault, 1)
	s := &shouter{to: to, ended: ended}
	copier, err := system.Spawn(actors.Spec{New: func() actors.Actor { return s }})
	if err != nil {
		return err
	}
	if s.producer, err = system.Spawn(client.Produce(client.Production{Routes: cluster.Routes(), TransactionalID: name, Owner: copier})); err != nil {
		return err
	}
	consumer, err := system.Spawn(client.Consume(client.Consumption{
		Routes: cluster.Routes(), Group: "example", Topics: []string{from}, Members: []actors.PID{copier}, ReadCommitted: true,
	}))
	if err != nil {
		return err
	}
	fmt.Println("copying", from, "to", to)
	var fault protocol.Fault
	select {
	case fault = <-ended:
	case <-ctx.Done():
	}
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait)
	defer cancel()
	if !fault.Failed() {
		_, err = system.AskWait(leaving, consumer, &protocol.StopConsuming{})
	} else {
		err = fmt.Errorf("%s: %s", fault.Code.Name(), fault.Reason)
	}
	return errors.Join(err, cluster.Close(leaving))
}

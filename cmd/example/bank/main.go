// Command bank makes every account a durable actor. Any number of its processes share the accounts.
//
//	troupe dev
//	go run ./cmd/example/bank
//	echo '{"Cents": 100}' | troupe produce transfers -k savings
//	echo '{"Cents": 30, "To": "rent"}' | troupe produce transfers -k savings
//	troupe consume balances --offset start -f '%k %v\n'
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/transport/protoclient"
)

// Account is the state of an actor.
type Account struct{ Cents int64 }

// Transfer is a message to the account that its key names.
type Transfer struct {
	Cents int64
	To    string
}

var (
	transfers = protoclient.Topic[string, Transfer]{Name: "transfers"}
	balances  = protoclient.Topic[string, Account]{Name: "balances"}
)

func account(a *protoclient.Actor[Account], t Transfer) error {
	switch {
	case t.To == "": // a deposit
		a.State.Cents += t.Cents
	case t.Cents > 0 && t.Cents <= a.State.Cents:
		a.State.Cents -= t.Cents
		protoclient.Emit(a, transfers, t.To, Transfer{Cents: t.Cents})
	}
	protoclient.Emit(a, balances, a.Key, a.State)
	return nil
}

func main() {
	address := flag.String("address", "localhost:9092", "a broker")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *address)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run works until ctx ends or the actors fail.
func run(ctx context.Context, address string) error {
	system := actor.NewActorSystem()
	client, err := protoclient.Connect(ctx, system, protoclient.Config{Addresses: []string{address}, ClientID: "bank"})
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancel(ctx)
	defer fail()
	system.EventStream.Subscribe(func(event any) {
		if _, failed := event.(*protoclient.Failure); failed {
			fail() // Close returns the cause
		}
	})
	_, err = protoclient.SubscribeDurable(client, protoclient.Durable[Account, Transfer]{
		Group: "bank", Topic: transfers, Receive: account,
		Retry: protoclient.Retry{DeadLetterTopic: "dlq.transfers"},
	})
	if err == nil {
		<-ctx.Done()
	}
	closing, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return errors.Join(err, client.Close(closing))
}

package demo

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/transport/protoclient"
)

const trucksGroup = "truck-actors"

// trip is a message to a truck's actor, which adds the other fields and emits it.
type trip struct {
	Number int `json:"number"`          // from 1 for each truck
	Total  int `json:"total,omitempty"` // the actor's own count
	PID    int `json:"pid,omitempty"`   // of the actor's process
}

type truck struct {
	Trips int `json:"trips"`
}

// countTrip does not deduplicate by Number, so a lost or repeated update shows in the total.
func countTrip(a *protoclient.Actor[truck], t trip) error {
	if t.Number < 1 {
		return fmt.Errorf("%w: the trip has no number", protoclient.ErrPermanent)
	}
	a.State.Trips++
	t.Total, t.PID = a.State.Trips, os.Getpid()
	protoclient.Emit(a, protoclient.Topic[string, trip]{Name: totalsTopic}, a.Key, t)
	return nil
}

// runTrucks is the child process with a durable actor for each truck. Its input ends if the parent has died.
func runTrucks(ctx context.Context, input io.Reader, brokers []string) error {
	orphaned, stop := untilEOF(context.WithoutCancel(ctx), input)
	defer stop(nil)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(orphaned, cancel)
	system := actor.NewActorSystem()
	system.EventStream.Subscribe(func(event any) {
		if _, failed := event.(*protoclient.Failure); failed {
			cancel() // Close returns the cause
		}
	})
	client, err := protoclient.Connect(ctx, system, protoclient.Config{Addresses: brokers, ClientID: trucksGroup})
	if err != nil {
		return err
	}
	_, err = protoclient.SubscribeDurable(client, protoclient.Durable[truck, trip]{
		Group: trucksGroup, Topic: protoclient.Topic[string, trip]{Name: tripsTopic}, Receive: countTrip,
		Retry: protoclient.Retry{DeadLetterTopic: deadTopic},
	})
	if err != nil {
		return err
	}
	<-ctx.Done()
	return client.Close(orphaned)
}

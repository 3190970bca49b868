package protoclient_test

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/protoclient"
)

type Order struct{ Item string }

func TestTheManualsExamplesRun(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	brokers, seen := troupetest.Start(t).Bootstrap(), make(chan string, 4)
	bill := func(r protoclient.Record) { seen <- string(r.Value) }
	ship := func(customer string, o Order) error {
		seen <- customer + " " + o.Item
		return nil
	}

	system := actor.NewActorSystem()
	client, err := protoclient.Connect(ctx, system, protoclient.Config{Addresses: brokers, ClientID: "shop"})
	check(err)

	producer, err := client.NewProducer(protoclient.ProducerConfig{})
	check(err)
	order := &protoclient.Produce{Topic: "orders", Key: []byte("c-17"), Value: []byte(`{"Item":"tea"}`)}
	_, err = protoclient.Await[protoclient.Produced](system.Root.RequestFuture(producer, order, time.Minute))
	check(err)

	billing := system.Root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		if batch, ok := ctx.Message().(*protoclient.Batch); ok {
			for _, record := range batch.Records {
				bill(record)
			}
			batch.Ack()
		}
	}))
	_, err = client.Subscribe(billing, protoclient.Subscription{Topics: []string{"orders"}, Group: "billing"})
	check(err)
	expect(t, ctx, seen, `{"Item":"tea"}`)

	orders := protoclient.Topic[string, Order]{Name: "orders"}
	shipping := actor.PropsFromFunc(func(ctx actor.Context) {
		if batch, ok := ctx.Message().(*protoclient.Batch); ok {
			customer, order, err := protoclient.Decode(orders, batch.Records[0])
			if err == nil {
				err = ship(customer, order)
			}
			if err != nil {
				batch.Nack(err, 0)
				return
			}
			batch.Ack()
		}
	})
	_, err = client.SubscribePerKey(shipping, protoclient.Subscription{
		Topics: []string{"orders"}, Group: "shipping", Retry: protoclient.Retry{DeadLetterTopic: "dlq.orders"},
	})
	check(err)
	expect(t, ctx, seen, "c-17 tea")
	check(client.Close(ctx))
}

func expect(t *testing.T, ctx context.Context, seen chan string, want string) {
	t.Helper()
	select {
	case got := <-seen:
		if got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	case <-ctx.Done():
		t.Fatalf("%q did not arrive", want)
	}
}

func TestTheManualAndTheReadmeShowTestedCode(t *testing.T) {
	read := func(paths ...string) (all string) {
		for _, path := range paths {
			text, err := os.ReadFile("../../" + path)
			if err != nil {
				t.Fatal(err)
			}
			all += strings.ReplaceAll(string(text), "\t", "")
		}
		return all
	}
	code := read("transport/protoclient/manual_test.go", "cmd/example/bank/main.go", "cmd/example/protoactor/main.go")
	code = strings.ReplaceAll(code, "check(err)\n", "")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(read("README.md", "docs/actors.md"), -1)
	if len(blocks) == 0 {
		t.Fatal("no examples")
	}
	for _, block := range blocks {
		if !strings.Contains(code, block[1]) {
			t.Errorf("no test runs:\n%s", block[1])
		}
	}
}

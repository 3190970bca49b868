package instance

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestCatchingUpFailsIfTheTopicWasDeletedAfterItsEndWasListed(t *testing.T) {
	_, config := fake(t)
	cl, err := reader([]kgo.Opt{kgo.SeedBrokers(config.Brokers...), kgo.ConsumeTopics(words.Name, "deleted")})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	left := map[partition]span{{words.Name, 0}: {0, 1}}
	if err := checkTopicsExist(ctx, cl, left); err != nil {
		t.Fatalf("an idle topic: %v", err)
	}
	left[partition{"deleted", 0}] = span{0, 1}
	err = catchUp(ctx, cl, left, func(kgo.Fetches) error { return nil })
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Fatalf("got %v", err)
	}
}

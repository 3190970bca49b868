package troupetest_test

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
)

// synctest fails each of these tests if a goroutine outlives the cluster.

func TestNoGoroutineOutlivesACluster(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				pause := func() { time.Sleep(time.Duration(random.Int64N(int64(20*time.Second))) >> random.IntN(6)) }
				cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.InMemory())
				cluster.CreateTopic("orders", 2)
				pause()
				node := 1 + random.IntN(3)
				if seed%2 == 0 {
					cluster.Kill(node)
				} else {
					cluster.Stop(node)
				}
				pause()
				if seed%3 == 0 {
					cluster.Restart(node)
					pause()
				}
			})
		})
	}
}

func TestNoGoroutineOutlivesAClientClosedWithACancelledContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := troupetest.Start(t, troupetest.InMemory())
		ctx, cancel := context.WithCancel(t.Context())
		client, err := native.Connect(ctx, native.Config{Addresses: cluster.Bootstrap(), Env: cluster.Env()})
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		_ = client.Close(ctx) // fails unless the actors happen to have stopped already
	})
}

func TestKillEndsTheRefreshOfOAuthKeys(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)).Public()
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key}}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "jwks.json")
	if err := os.WriteFile(file, keys, 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		troupetest.Start(t, troupetest.InMemory(),
			troupetest.Set("listeners", "SASL_PLAINTEXT://127.0.0.1:9092"),
			troupetest.Set("sasl.secrets.without.tls", "true"),
			troupetest.Set("peer.listeners", ""),
			troupetest.Set("sasl.enabled.mechanisms", "OAUTHBEARER"),
			troupetest.Set("sasl.oauthbearer.jwks.endpoint.url", "file://"+file),
			troupetest.Set("sasl.oauthbearer.expected.audience", "kafka"),
			troupetest.Set("sasl.oauthbearer.expected.issuer", "https://id.example"),
		).Kill(1)
	})
}

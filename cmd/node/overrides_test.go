package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

func TestHostOverridesFollowTheSettingAndRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, began := newOverrides(), time.Now()
		o.lookup = func(_ context.Context, host string) ([]string, error) {
			if host == "late" && time.Since(began) < overridesRetry {
				return nil, errors.New("no such host")
			}
			return []string{"192.0.2.1", "::ffff:192.0.2.2"}, nil
		}
		var settings atomic.Pointer[config.Broker]
		go o.watch(t.Context(), settings.Load, slog.New(slog.DiscardHandler))
		check := func(value, want string) {
			t.Helper()
			static := []protocol.ConfigEntry{{Key: "max.connections.per.ip.overrides", Value: value}}
			b, err := config.NewBroker(config.Values{Static: static})
			if err != nil {
				t.Fatal(err)
			}
			settings.Store(b)
			o.notify()
			synctest.Wait()
			if got := fmt.Sprint(o.limits(b)); got != want {
				t.Errorf("%s: got %s, want %s", value, got, want)
			}
		}
		check("a.example:7,b.example:5,192.0.2.2:9", "map[192.0.2.1:5 192.0.2.2:9]")
		check("late:3", "map[]")
		time.Sleep(overridesRetry)
		check("late:3", "map[192.0.2.1:3 192.0.2.2:3]")
		check("", "map[]")
	})
}

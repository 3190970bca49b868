package api

import (
	"encoding/base64"
	"hash/crc32"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
)

// GetTelemetrySubscriptions: v0. What the cluster wants to know of a client's metrics (KIP-714).
//
// Behaviour:
//   - Offered to clients that connect while there is a subscription (resources of type client-metrics), and to nobody otherwise: who is offered it asks
//     again and again for good.
//   - The subscription's id is made of what it asks for, so that any broker knows a client's that another one gave it.
//   - Sums are wanted since the start of the client, not since the last time.
//
// Source: ClientMetricsManager.processGetTelemetrySubscriptionRequest.

// TelemetryMax bounds what a client tells at once, in bytes, packed and unpacked: to read it takes a hundred times as much.
const TelemetryMax = 128 << 10

// Telemetry takes what clients measure. Safe on any goroutine.
type Telemetry interface {
	// Push takes the metrics of a client, as OpenTelemetry has them; of one that ends they are forgotten. False: they cannot be read.
	Push(instance [16]byte, client string, metrics []byte, ends bool) bool
}

// InstanceText is the id of a client as Kafka and its clients show it.
func InstanceText(instance [16]byte) string { return base64.RawURLEncoding.EncodeToString(instance[:]) }

func handleGetTelemetrySubscriptions(c *Call) {
	req := kmsg.NewPtrGetTelemetrySubscriptionsRequest()
	if !c.read(req) {
		return
	}
	out := kmsg.NewPtrGetTelemetrySubscriptionsResponse()
	out.ClientInstanceID = req.ClientInstanceID
	if out.ClientInstanceID == [16]byte{} {
		random := uuid.UUID{}
		for i := range random {
			random[i] = byte(c.Conn.Rand.Uint64())
		}
		random[6], random[8] = random[6]&0x0f|0x40, random[8]&0x3f|0x80 // version 4
		out.ClientInstanceID = random
	}
	s := c.subscription(out.ClientInstanceID)
	out.SubscriptionID, out.PushIntervalMillis, out.RequestedMetrics, out.TelemetryMaxBytes = subscriptionID(s), int32(s.Interval.Milliseconds()), s.Metrics, TelemetryMax
	out.AcceptedCompressionTypes = []int8{int8(record.Zstd), int8(record.LZ4), int8(record.Gzip), int8(record.Snappy)}
	c.reply(out)
}

// subscription is what is wanted of this client.
func (c *Call) subscription(instance [16]byte) config.Subscription {
	s, img := config.NoSubscription(), c.Conn.Images.Load()
	labels := map[string]string{
		"client_instance_id": InstanceText(instance), "client_id": c.Client, "client_software_name": c.Conn.Software, "client_software_version": c.Conn.SoftwareVersion,
		"client_source_address": hostText(c.Conn.Peer.Remote.Addr())[1:], "client_source_port": strconv.Itoa(int(c.Conn.Peer.Remote.Port())),
	}
	for _, name := range img.ClientMetrics() {
		s.Subscribe(img.ClientMetricsConfig(name), labels)
	}
	return s
}

func subscriptionID(s config.Subscription) int32 {
	return int32(crc32.ChecksumIEEE([]byte(s.Interval.String() + "\x00" + strings.Join(s.Metrics, "\x00"))))
}

// tooSoon reports that a client tells its metrics much more often than it was asked to. Source: ClientMetricsManager.validatePushRequest.
func (c *Conn) tooSoon(every time.Duration) bool {
	now := c.Clock.Mono()
	if c.told > 0 && now-c.told < every/2 {
		return true
	}
	c.told = now
	return false
}

// telemetry reports whether clients are offered to tell their metrics.
func (s *Server) telemetry() bool {
	return s.Telemetry != nil && len(s.Images.Load().ClientMetrics()) > 0
}

// offered reports whether a client that connects is told of a request.
func (s *Server) offered(r *Row) bool {
	return r != nil && (r.Key != keyGetTelemetry && r.Key != keyPushTelemetry || s.telemetry())
}

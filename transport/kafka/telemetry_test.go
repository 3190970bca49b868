package kafka

import (
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kmsg"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// gauges is what a client tells that measures these for several things each.
func gauges(t testing.TB, values map[string][]float64) []byte {
	t.Helper()
	scope := &metrics.ScopeMetrics{}
	for name, all := range values {
		g := &metrics.Gauge{}
		for _, v := range all {
			g.DataPoints = append(g.DataPoints, &metrics.NumberDataPoint{Value: &metrics.NumberDataPoint_AsDouble{AsDouble: v}})
		}
		scope.Metrics = append(scope.Metrics, &metrics.Metric{Name: name, Data: &metrics.Metric_Gauge{Gauge: g}})
	}
	out, err := proto.Marshal(&metrics.MetricsData{ResourceMetrics: []*metrics.ResourceMetrics{{ScopeMetrics: []*metrics.ScopeMetrics{scope}}}})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestWhatClientsTellIsBounded(t *testing.T) {
	w := newWorld(t)
	told := NewTelemetry(w.server.Clock)
	if told.Push([16]byte{1}, "c", []byte("garbage"), false) || len(told.Metrics()) > 0 {
		t.Error("garbage is taken")
	}
	told.Push([16]byte{1}, "c", gauges(t, map[string][]float64{"latency": {math.NaN(), 3, 7, 5}, "nothing": {math.NaN()}}), false)
	want := []ClientMetric{{"c", "AQAAAAAAAAAAAAAAAAAAAA", "latency", 7}}
	if got := told.Metrics(); !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
	many := map[string][]float64{}
	for i := range 2 * toldMetricsMax {
		many[strconv.Itoa(i)] = []float64{1}
	}
	told.Push([16]byte{1}, "c", gauges(t, many), false)
	if n := len(told.Metrics()); n != toldMetricsMax {
		t.Errorf("%d metrics of one client", n)
	}
	for i := range 2 * toldClientsMax {
		told.Push([16]byte{2, byte(i), byte(i >> 8)}, "c", gauges(t, map[string][]float64{"latency": {1}}), false)
	}
	if n := len(told.Metrics()); n != toldMetricsMax+toldClientsMax-1 {
		t.Errorf("%d metrics", n)
	}
	told.Push([16]byte{1}, "c", nil, true)
	if n := len(told.Metrics()); n != toldClientsMax-1 {
		t.Errorf("one has ended, and there are %d metrics", n)
	}
	if w.advance(toldFor + time.Second); len(told.Metrics()) > 0 {
		t.Error("what was told long ago is shown")
	}
}

func TestAShortenedNameDoesNotKeepTheLongOne(t *testing.T) {
	if long := strings.Repeat("n", 30_000); unsafe.StringData(shortened(long)) == unsafe.StringData(long) {
		t.Error("it is a part of it")
	}
}

// subscribed is what a client is asked for at that address, with these subscriptions, each of which is keys and values.
func subscribed(t *testing.T, instance [16]byte, from string, subscriptions ...string) *kmsg.GetTelemetrySubscriptionsResponse {
	w := newWorld(t)
	for i, settings := range subscriptions {
		for setting := range strings.FieldsSeq(settings) {
			key, value, _ := strings.Cut(setting, "=")
			w.apply(&image.ConfigChanged{Resource: protocol.ResourceMetrics, Name: strconv.Itoa(i), Key: key, Value: value})
		}
	}
	c := w.connect()
	c.session.conn.Peer.Remote = netip.MustParseAddrPort(from)
	return ask[*kmsg.GetTelemetrySubscriptionsResponse](c, 0, &kmsg.GetTelemetrySubscriptionsRequest{ClientInstanceID: instance})
}

// What is told more rarely than toldFor is not shown in between. Source: ClientMetricsManager.createClientInstance.
func TestTheShortestIntervalCountsAndTheDefaultIsOneOfThem(t *testing.T) {
	for want, subscriptions := range map[int32][]string{
		300_000: {"metrics=a interval.ms=3600000"},
		1000:    {"metrics=a interval.ms=2000", "interval.ms=1000", "metrics=b interval.ms=500 match=client_id=another"},
	} {
		if got := subscribed(t, [16]byte{1}, "192.0.2.1:5", subscriptions...); got.PushIntervalMillis != want || !slices.Equal(got.RequestedMetrics, []string{"a"}) {
			t.Errorf("%q: %q every %d ms", subscriptions, got.RequestedMetrics, got.PushIntervalMillis)
		}
	}
}

// Source: ClientMetricsInstanceMetadata; Uuid.toString, which is how clients show their id.
func TestClientsAreChosenByWhatKafkaCallsThem(t *testing.T) {
	for _, match := range []string{"client_instance_id=AQAAAAAAAAAAAAAAAAAAAA", "client_source_address=2001:db8:0:0:0:0:0:1"} {
		if got := subscribed(t, [16]byte{1}, "[2001:db8::1]:5", "metrics=a match="+match); len(got.RequestedMetrics) != 1 {
			t.Errorf("%s finds nobody", match)
		}
	}
}

// readTelemetry counts the bytes that it would have to read.
type readTelemetry int

func (r *readTelemetry) Push(_ [16]byte, _ string, data []byte, _ bool) bool {
	*r += readTelemetry(len(data))
	return true
}

// TestMetricsThatNobodySeesAreNotRead: 80 bytes of them, packed, take 20 ms, and who says that it ends may come at any pace.
func TestMetricsThatNobodySeesAreNotRead(t *testing.T) {
	w := newWorld(t)
	read := new(readTelemetry)
	w.server.Telemetry = read
	c := w.connect()
	s := ask[*kmsg.GetTelemetrySubscriptionsResponse](c, 0, kmsg.NewPtrGetTelemetrySubscriptionsRequest())
	push := kmsg.NewPtrPushTelemetryRequest()
	push.ClientInstanceID, push.SubscriptionID, push.Metrics = s.ClientInstanceID, s.SubscriptionID, []byte("anything")
	for _, push.Terminating = range []bool{false, true} {
		if code := ask[*kmsg.PushTelemetryResponse](c, 0, push).ErrorCode; code != 0 || *read > 0 {
			t.Errorf("terminating %v: error %d, %d bytes read", push.Terminating, code, *read)
		}
	}
}

// CVE-2026-111073: only the compressed size of metrics was bounded.
func TestMetricsThatUnpackToTooMuchAreRefused(t *testing.T) {
	w := newWorld(t)
	w.server.Telemetry = NewTelemetry(w.server.Clock)
	w.apply(&image.ConfigChanged{Resource: protocol.ResourceMetrics, Name: "all", Key: "metrics", Value: "*"})
	for _, codec := range []record.Codec{record.Gzip, record.Snappy, record.LZ4, record.Zstd} {
		c := w.connect()
		wanted := ask[*kmsg.GetTelemetrySubscriptionsResponse](c, 0, kmsg.NewPtrGetTelemetrySubscriptionsRequest())
		bomb, err := record.Compress(codec, 0, nil, make([]byte, 16*api.TelemetryMax))
		if err != nil || len(bomb) > api.TelemetryMax {
			t.Fatalf("%v: %d bytes, %v", codec, len(bomb), err)
		}
		push := &kmsg.PushTelemetryRequest{ClientInstanceID: wanted.ClientInstanceID, SubscriptionID: wanted.SubscriptionID, CompressionType: int8(codec), Metrics: bomb}
		if code := protocol.Code(ask[*kmsg.PushTelemetryResponse](c, 0, push).ErrorCode); code != protocol.TelemetryTooLarge {
			t.Errorf("%v: %v", codec, code)
		}
	}
}

func FuzzTelemetry(f *testing.F) {
	f.Add(gauges(f, map[string][]float64{"latency": {math.NaN(), 3}, "size": {1}}))
	told := NewTelemetry(&handClock{})
	fuzztest.Run(f, func(t *testing.T, data []byte) {
		if told.Push([16]byte{1}, "c", data, false); len(told.Metrics()) > toldMetricsMax {
			t.Errorf("%d metrics of one client", len(told.Metrics()))
		}
	})
}

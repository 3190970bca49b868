package kafka

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

const (
	// Of so many clients so many metrics are known; the others are not.
	toldClientsMax, toldMetricsMax = 1000, 200
	// toldFor is how long what a client told is shown: longer than the longest interval in use.
	toldFor = 15 * time.Minute
	// toldNameMax bounds the name of a client or a metric, in bytes.
	toldNameMax = 200
)

// Telemetry has what the clients of a node measure, as they told it last (KIP-714). Safe on any goroutine.
type Telemetry struct {
	clock env.Clock

	mu      sync.Mutex // held while metrics are read, too: that takes much memory, so it is done for one client at a time
	clients map[[16]byte]*toldMetrics
}

// toldMetrics are those of one client.
type toldMetrics struct {
	client string
	at     time.Duration
	values map[string]float64
}

// ClientMetric is one thing that a client measures.
type ClientMetric struct {
	Client, Instance, Name string
	Value                  float64
}

// NewTelemetry knows of nobody.
func NewTelemetry(clock env.Clock) *Telemetry {
	return &Telemetry{clock: clock, clients: map[[16]byte]*toldMetrics{}}
}

// Push implements api.Telemetry.
func (t *Telemetry) Push(instance [16]byte, client string, data []byte, ends bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	var told metrics.MetricsData
	if proto.Unmarshal(data, &told) != nil {
		return false
	}
	t.forget()
	if ends {
		delete(t.clients, instance)
		return true
	}
	if t.clients[instance] == nil && len(t.clients) >= toldClientsMax {
		return true
	}
	one := &toldMetrics{client: shortened(client), at: t.clock.Mono(), values: map[string]float64{}}
	for _, r := range told.ResourceMetrics {
		for _, s := range r.GetScopeMetrics() {
			for _, m := range s.GetMetrics() {
				one.add(m)
			}
		}
	}
	t.clients[instance] = one
	return true
}

func shortened(name string) string {
	return strings.Clone(strings.ToValidUTF8(name[:min(len(name), toldNameMax)], "")) // a part would keep the whole
}

// forget drops what is too old. Called with mu held.
func (t *Telemetry) forget() {
	for id, one := range t.clients {
		if t.clock.Mono()-one.at > toldFor {
			delete(t.clients, id)
		}
	}
}

// add takes a metric. Of what it measures for several things, such as nodes or topics, counters are added up, and of the others the largest counts.
func (c *toldMetrics) add(m *metrics.Metric) {
	name := shortened(m.GetName())
	if _, known := c.values[name]; !known && len(c.values) >= toldMetricsMax {
		return
	}
	for _, p := range m.GetSum().GetDataPoints() {
		c.values[name] += pointValue(p)
	}
	for _, p := range m.GetGauge().GetDataPoints() {
		if before, known := c.values[name]; !math.IsNaN(pointValue(p)) && (!known || pointValue(p) > before) { // Java has NaN where nothing was measured
			c.values[name] = pointValue(p)
		}
	}
}

func pointValue(p *metrics.NumberDataPoint) float64 {
	if v, ok := p.GetValue().(*metrics.NumberDataPoint_AsInt); ok {
		return float64(v.AsInt)
	}
	return p.GetAsDouble()
}

// Metrics are all that clients told, in order.
func (t *Telemetry) Metrics() []ClientMetric {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget()
	var out []ClientMetric
	for id, one := range t.clients {
		for name, v := range one.values {
			out = append(out, ClientMetric{one.client, api.InstanceText(id), name, v})
		}
	}
	slices.SortFunc(out, func(a, b ClientMetric) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Instance, b.Instance), cmp.Compare(a.Name, b.Name))
	})
	return out
}

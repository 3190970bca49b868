package workload

import (
	"math/rand/v2"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// client sends each request to the broker that can answer it (route.go), by one connection to each. It never waits: a request for which
// there is no connection yet is refused, and begins to find one.
type client struct {
	stage   *Stage
	name    string
	rng     *rand.Rand
	routes  routes
	server  check.Server       // that gave the answer at hand
	ranges  map[int16]versions // of the APIs: all brokers of a run are of one build
	format  *kmsg.RequestFormatter
	timeout time.Duration
	// pinned fixes the version of an API key below what was negotiated; absent: the highest.
	pinned map[int16]int16
}

// routeWait is the mean pause of a client that has no connection for what it wants.
const routeWait = 20 * time.Millisecond

type versions struct{ min, max int16 }

func newClient(s *Stage, name string) client {
	return client{
		stage: s, name: name, rng: s.env.Rand(name), timeout: 10 * time.Second, pinned: map[int16]int16{},
		format: kmsg.NewRequestFormatter(kmsg.FormatterClientID(name)),
		routes: routes{leaders: map[namedPartition]string{}, coordinators: map[coordinatorKey]string{}},
	}
}

// beside is another client of the same process: it knows the way as c does, and has connections of its own.
func (c *client) beside(name string) client {
	o := newClient(c.stage, name)
	o.routes.leaders, o.routes.coordinators = c.routes.leaders, c.routes.coordinators
	return o
}

// up reports whether the client reaches any broker; if not it tries to.
func (c *client) up() bool { return c.anyBroker() != nil }

// call sends req, at the version set in it, to the broker that it is for.
func (c *client) call(req kmsg.Request, done func(kmsg.Response, error)) {
	c.route(req).call(req, done)
}

// hangUp ends all connections; every request in flight ends with err.
func (c *client) hangUp(err error) {
	for _, l := range c.routes.links {
		l.hangUp(err)
	}
}

func (c *client) learnVersions(r *kmsg.ApiVersionsResponse) {
	if r.ErrorCode != 0 {
		c.stage.violate("%s: ApiVersions v%d answered %d", c.name, r.Version, r.ErrorCode)
	}
	c.ranges = map[int16]versions{}
	for _, k := range r.ApiKeys {
		c.ranges[k.ApiKey] = versions{k.MinVersion, k.MaxVersion}
	}
}

// version picks the version for an API: pinned, or the highest both speak. low is the lowest the caller can use.
func (c *client) version(req kmsg.Request, low int16) int16 {
	r := c.ranges[req.Key()]
	v := min(r.max, req.MaxVersion())
	if p, ok := c.pinned[req.Key()]; ok {
		v = min(v, p)
	}
	return max(v, low, r.min)
}

// saw counts an answer, and lets the client look anew for who it should have asked.
func (c *client) saw(api string, code int16) {
	c.stage.saw(api, code)
	c.heed(protocol.Code(code))
}

// refuses is saw for answers that nobody counts: it reports an error.
func (c *client) refuses(code int16) bool {
	c.heed(protocol.Code(code))
	return code != 0
}

// answeredBy notes who answered op.
func (c *client) answeredBy(op *check.Op) {
	op.Server, op.Replaced = c.server, c.stage.Replaced(op.Key, c.server.Node)
}

// pause draws a waiting time around d.
func (c *client) pause(d time.Duration) time.Duration {
	return d/2 + time.Duration(c.rng.Int64N(int64(d)))
}

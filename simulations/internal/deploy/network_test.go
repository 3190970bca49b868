package deploy

import (
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/troupe-broker/troupe/simulations/internal/wire"
)

func TestMain(m *testing.M) { os.Exit(wire.Main(m.Run)) }

var (
	hostsUsed atomic.Int32 // every start of a container takes a new IP address
	addresses sync.Map     // DNS name with a final dot -> net.IP
)

// network is private to this process. Host 0 runs the clients and the DNS server.
var network = sync.OnceValues(func() (*wire.Network, error) {
	w, err := wire.New(100, 1)
	if err != nil {
		return nil, err
	}
	conn, err := net.ListenPacket("udp", ":53")
	if err == nil {
		go func() { _ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(resolve)) }()
	}
	return w, err
})

func needNetwork(t *testing.T) *wire.Network {
	if os.Getenv("DEPLOY_TEST") == "" {
		t.Skip("needs Helm, Kubernetes and docker-compose: run make deploy-test")
	}
	w, err := network()
	must(t, err)
	return w
}

func resolve(w dns.ResponseWriter, request *dns.Msg) {
	response, q := new(dns.Msg).SetReply(request), request.Question[0]
	response.Authoritative = true
	if ip, ok := addresses.Load(q.Name); !ok {
		response.Rcode = dns.RcodeNameError
	} else if q.Qtype == dns.TypeA {
		header := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}
		response.Answer = []dns.RR{&dns.A{Hdr: header, A: ip.(net.IP)}}
	}
	_ = w.WriteMsg(response)
}

var dialer = &net.Dialer{Timeout: time.Second, Resolver: &net.Resolver{PreferGo: true,
	Dial: func(context.Context, string, string) (net.Conn, error) { return net.Dial("udp", "127.0.0.1:53") },
}}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

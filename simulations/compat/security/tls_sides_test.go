package security

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env/hostname"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// sslSettings are named without "ssl.".
type sslSettings map[string]string

func (s sslSettings) with(pairs ...string) sslSettings {
	out := sslSettings{}
	for name, value := range s {
		out[name] = value
	}
	for pair := range slices.Chunk(pairs, 2) {
		out[pair[0]] = pair[1]
	}
	return out
}

var sslDefaults = sslSettings{
	"keystore.type": "JKS", "truststore.type": "JKS", "endpoint.identification.algorithm": "https",
	"principal.mapping.rules": "DEFAULT",
}

// tlsSides are Kafka's SslFactory and troupe's stores with the same settings, as a listener or as a client. A probe
// from crypto/tls takes the other end of their connections.
type tlsSides struct {
	kafka        *javaOracle
	kafkaFailure string
	stores       *ssl.Stores
	failure      error // of troupe's start
	listener     bool
	probes       net.Listener
	dir          string
	files        int
	outcomes     map[string]int
}

// handshakeResult is what one side says about a handshake.
type handshakeResult struct {
	Principal, Refusal string
	shown              string // the serial number of its own certificate, as the probe saw it
}

// allowance says how the sides may differ on one input.
type allowance struct {
	// refusal is part of the reason with which troupe may refuse what Kafka accepts.
	refusal string
	// lenient allows troupe to read a file or a setting that Kafka cannot. It is never set for the peer's certificate.
	lenient bool
}

func (s *tlsSides) file(content string) string {
	s.files++
	path := filepath.Join(s.dir, fmt.Sprint(s.files))
	must(0, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (s *tlsSides) start(t *testing.T, listener bool, settings sslSettings) {
	t.Helper()
	full := map[string]string{}
	for name, value := range settings {
		full["ssl."+name] = value
	}
	var started handshakeResult
	s.kafka.call(t, jsonObject{"op": "configure", "listener": listener, "settings": full}, &started)
	s.listener, s.kafkaFailure = listener, started.Refusal
	s.stores, s.failure = ssl.Open(func(name string) (key, value string) {
		if value, ok := full[name]; ok {
			return name, value
		}
		return name, sslDefaults[strings.TrimPrefix(name, "ssl.")]
	}, listener)
	if invalid, ok := errors.AsType[*ssl.Invalid](s.failure); s.failure != nil && (!ok || invalid.Next == "") {
		t.Errorf("no remedy: %v", s.failure)
	}
}

// probe takes the other end of the connection that connect opens.
func (s *tlsSides) probe(config *tls.Config, connect func() handshakeResult) handshakeResult {
	shown := make(chan string, 1)
	go func() {
		nc := must(s.probes.Accept())
		defer func() { _ = nc.Close() }()
		_ = nc.SetDeadline(time.Now().Add(time.Minute))
		session := tls.Server(nc, config)
		if s.listener {
			session = tls.Client(nc, config)
		}
		var serial string
		if session.Handshake() == nil {
			if chain := session.ConnectionState().PeerCertificates; len(chain) > 0 {
				serial = chain[0].SerialNumber.String()
			}
			_, _ = io.Copy(io.Discard, nc)
		}
		shown <- serial
	}()
	result := connect()
	result.shown = <-shown
	return result
}

func (s *tlsSides) kafkaHandshake(t *testing.T, probe *tls.Config, host string) handshakeResult {
	if s.kafkaFailure != "" {
		return handshakeResult{Refusal: s.kafkaFailure}
	}
	return s.probe(probe, func() (result handshakeResult) {
		s.kafka.call(t, jsonObject{"op": "handshake", "host": host, "port": s.probes.Addr().(*net.TCPAddr).Port},
			&result)
		return result
	})
}

func (s *tlsSides) troupeHandshake(probe *tls.Config, host string) handshakeResult {
	if s.failure != nil {
		return handshakeResult{Refusal: s.failure.Error()}
	}
	return s.probe(probe, func() (result handshakeResult) {
		nc := must(net.Dial("tcp", s.probes.Addr().String()))
		defer func() { _ = nc.Close() }()
		session := tls.Server(nc, s.stores.Server())
		if !s.listener {
			config := hostname.Bind(s.stores.Client(), host)
			config.ServerName = host // as tls.Dialer does
			session = tls.Client(nc, config)
		}
		if err := session.Handshake(); err != nil {
			result.Refusal = err.Error()
		} else if chain := session.ConnectionState().PeerCertificates; len(chain) > 0 {
			result.Principal = ssl.Name(chain[0])
		}
		return result
	})
}

// compare connects the probe to both sides, and returns troupe's result.
func (s *tlsSides) compare(t *testing.T, probe *tls.Config, allowed allowance, input ...any) handshakeResult {
	t.Helper()
	host := cmp.Or(probe.ServerName, "localhost")
	kafka, troupe := s.kafkaHandshake(t, probe, host), s.troupeHandshake(probe, host)
	reasons := troupe.Refusal
	if s.stores != nil {
		reasons += strings.Join(s.stores.Warnings(), "\n")
	}
	switch {
	case kafka.Refusal != "" && troupe.Refusal != "":
		s.outcomes["both refuse"]++
	case kafka.Refusal == "" && troupe.Refusal == "" && kafka.Principal == troupe.Principal:
		s.outcomes["both accept"]++
	case kafka.Refusal == "" && troupe.Refusal != "" && allowed.refusal != "" &&
		strings.Contains(reasons, allowed.refusal):
		s.outcomes["only Kafka accepts"]++
	case kafka.Refusal != "" && allowed.lenient:
		s.outcomes["only troupe accepts"]++
	default:
		t.Errorf("%v\n Kafka: %+v\ntroupe: %+v", input, kafka, troupe)
	}
	return troupe
}

func TestTLSBesideKafka(t *testing.T) {
	s := &tlsSides{kafka: startJavaOracle(t, "TlsOracle.java"), dir: t.TempDir()}
	s.probes = must(net.Listen("tcp", "127.0.0.1:0"))
	defer func() { _ = s.probes.Close() }()
	pki := newPKI()
	for _, part := range []struct {
		name string
		run  func(*testing.T, *testPKI)
	}{
		{"key stores", s.keyStores}, {"several keys", s.severalKeys}, {"trust stores", s.trustStores},
		{"client certificates", s.clientCertificates}, {"host names", s.hostNames},
		{"protocols and suites", s.protocolsAndSuites}, {"file changes", s.fileChanges},
	} {
		t.Run(part.name, func(t *testing.T) {
			s.outcomes = map[string]int{}
			part.run(t, pki)
			t.Log(s.outcomes)
			if s.outcomes["both accept"] == 0 || s.outcomes["both refuse"] == 0 {
				t.Error("the inputs must cover both outcomes")
			}
		})
	}
}

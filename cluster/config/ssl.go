package config

import (
	"slices"
	"strings"
)

const (
	sslPrefix     = "ssl."
	sslClientAuth = "ssl.client.auth"
)

// Names of the listeners that are not in listeners, for settings that are theirs alone.
const (
	HTTP  = "HTTP"
	Peers = "PEER"
)

// Encrypted are the listeners that speak TLS: those for clients, and those for HTTP and for other nodes.
func (b *Broker) Encrypted() (out []Listener) {
	for _, l := range b.Listeners {
		if l.Encrypts() {
			out = append(out, l)
		}
	}
	if l := (Listener{Name: HTTP, Protocol: b.String("http.security.protocol")}); l.Encrypts() && b.HTTPListener != "" {
		out = append(out, l)
	}
	for _, s := range []service{registry, catalog} {
		if slices.ContainsFunc(b.serviceListeners(s), Listener.Encrypts) {
			out = append(out, Listener{Name: s.name, Protocol: "SSL"})
		}
	}
	if console := b.ConsoleListeners(); slices.ContainsFunc(console, Listener.Encrypts) {
		out = append(out, console...)
	}
	if b.Peer.Listener != "" && (b.Peer.Mixed || b.String("peer.security.protocol") == "SSL") {
		out = append(out, Listener{Name: Peers, Protocol: "SSL"})
	}
	return out
}

// Encrypts reports whether the listener speaks TLS.
func (l Listener) Encrypts() bool { return strings.HasSuffix(l.Protocol, "SSL") }

// SSL finds the ssl. settings of a listener: its own, under listener.name.<listener>., or those for all; with the key that gave each. What is stored
// in the metadata does not count: see onlyInFile.
//
// A client of a SASL_SSL listener is known by its login, so whether it must show a certificate, too, is that listener's own setting alone.
// Source: KIP-684, ChannelBuilders.create.
func (b *Broker) SSL(l Listener) func(name string) (key, value string) {
	static := Values{Static: b.values.Static}
	return func(name string) (key, value string) {
		own := listenerPrefix(l.Name) + name
		if text, ok := Find(static.Static, own); ok {
			return own, strings.TrimSpace(text)
		}
		if name == sslClientAuth && l.Authenticates() {
			return own, "none"
		}
		f, _ := static.lookup(name)
		return name, strings.TrimSpace(f.text)
	}
}

// checkSSL refuses what somebody believes encrypted that is not, and a demand for certificates that no listener makes.
func (b *Broker) checkSSL() error {
	const between = "security.inter.broker.protocol"
	if text := b.String(between); strings.HasSuffix(text, "SSL") && b.Peer.Listener != "" && b.String("peer.security.protocol") == "PLAINTEXT" {
		return unhonoured(between, between+"="+text+" cannot be enforced: nodes connect over peer.listeners, in plaintext; set peer.security.protocol=SSL on all nodes")
	}
	if text := b.String(between); strings.HasSuffix(text, "SSL") && b.Peer.Mixed {
		return unhonoured(between, between+"="+text+" cannot be enforced with peer.security.protocol.mixed=true")
	}
	encrypted := b.Encrypted()
	for i, l := range encrypted {
		if slices.ContainsFunc(encrypted[:i], func(o Listener) bool { return o.Name == l.Name }) {
			return &Invalid{Key: "listeners", Value: b.String("listeners"), Reason: "The name " + l.Name + " is used by another TLS listener: rename this one"}
		}
	}
	text := b.String(sslClientAuth)
	if _, set := Find(b.values.Static, sslClientAuth); !set || text == "none" || slices.ContainsFunc(encrypted, func(l Listener) bool { return !l.Authenticates() }) {
		return nil
	}
	return unhonoured(sslClientAuth, sslClientAuth+"="+text+" cannot be enforced: no listener uses SSL, so no client certificate is requested; add an SSL listener, or set listener.name.<listener>."+sslClientAuth+" for a SASL_SSL listener")
}

// NeedsRestart reports whether a broker key is refused as a dynamic setting, even if Kafka takes it as one.
func (k *Key) NeedsRestart() bool {
	return k.Update == ReadOnly || k.Sensitive() || onlyInFile(k.Name, k) != nil
}

// onlyInFile refuses to set over the wire what names files: whoever may alter settings would have the broker open them. Secrets are refused in any case.
// Nor are ports opened or closed by what is stored, as Kafka's are.
func onlyInFile(name string, k *Key) error {
	if k.Name == "listeners" || k.Name == "listener.security.protocol.map" {
		return unhonoured(name, name+" is read only from server.properties; to update the listeners, change it there and restart")
	}
	if k.Name == kerberosService || k.Name == kerberosRules {
		return unhonoured(name, name+" is read only from server.properties; change it there and restart")
	}
	if !k.Enforced || k.Sensitive() || !strings.HasPrefix(k.Name, sslPrefix) {
		return nil
	}
	return unhonoured(name, name+" is read only from server.properties; to renew a certificate, replace its file, which the broker reloads automatically")
}

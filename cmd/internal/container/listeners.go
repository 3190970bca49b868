package container

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
)

const (
	advertisedKey  = "advertised.listeners"
	protocolsKey   = "listener.security.protocol.map"
	controllersKey = "controller.listener.names"
)

// completeListeners adds what Kafka and the images assume about listeners.
func (t *translation) completeListeners() {
	if t.Variables["KAFKA_CFG_CONTROLLER_QUORUM_VOTERS"] != "" {
		t.fill(controllersKey, "CONTROLLER")
	}
	// Without a map, Kafka's controller listeners are plaintext unless some listener is secured.
	all := strings.ToUpper(t.get("listeners") + t.get(controllersKey))
	if names := config.SplitList(t.get(controllersKey)); len(names) > 0 &&
		!strings.Contains(all, "SSL") && !strings.Contains(all, "SASL") {
		t.fill(protocolsKey, strings.Join(append(names, "PLAINTEXT:PLAINTEXT"), ":PLAINTEXT,"))
	}
	if text := t.get(advertisedKey); text != "" {
		variable, _ := ReadText("", t.Variables["KAFKA_ADVERTISED_LISTENERS"]) // checked with the others
		if t.inImage() || text == strings.TrimSpace(variable.Value) {
			t.deriveListeners()
		}
		// Kafka advertises its host name for an empty host. A voter's name is known to resolve on other hosts.
		host := t.Name
		if v, ok := t.ownVoter(); ok && !local(v.Host) && !strings.Contains(v.Host, ":") {
			host = v.Host
		}
		t.values[advertisedKey] = strings.ReplaceAll(text, "://:", "://"+host+":")
	}
}

// deriveListeners opens the advertised ports on all addresses. If only the default listener is advertised, its port may
// be mapped to 9092; it moves only in a KRaft deployment for Apache's or Confluent's image.
func (t *translation) deriveListeners() {
	advertised := t.parse(advertisedKey)
	if t.get("listeners") != "" || len(advertised) == 0 {
		return
	}
	var derived []string
	for _, l := range advertised {
		l.Host = ""
		derived = append(derived, l.String())
	}
	first := advertised[0]
	if len(advertised) > 1 || first.Name != "PLAINTEXT" && first.Name != "SASL_SSL" ||
		t.Variables["KAFKA_PROCESS_ROLES"] != "" {
		t.values["listeners"] = strings.Join(derived, ",")
	} else if first.Port != 9092 {
		t.warn("listeners", "listening on port 9092 but advertising %d: map the port, or add KAFKA_LISTENERS=%s",
			first.Port, derived[0])
	}
}

func (t *translation) parse(key string) []config.Listener {
	listeners, _ := config.ParseAdvertised(t.get(key), t.get(protocolsKey)) // the broker refuses a port opened twice
	return listeners
}

// clientListeners returns the listeners that the broker serves.
func (t *translation) clientListeners() []config.Listener {
	controllers := config.SplitList(strings.ToUpper(t.get(controllersKey)))
	return filter(t.parse("listeners"), func(l config.Listener) bool { return !slices.Contains(controllers, l.Name) })
}

// listener finds a name in the setting key. One that is only in the protocol map has no address.
func (t *translation) listener(key, name string) config.Listener {
	mapped, _ := config.ParseListeners(name+"://:0", t.get(protocolsKey))
	for _, l := range append(t.parse(key), mapped...) {
		if strings.EqualFold(l.Name, name) {
			return l
		}
	}
	return config.Listener{}
}

func (t *translation) interBroker() config.Listener {
	return t.listener(advertisedKey,
		cmp.Or(t.get("inter.broker.listener.name"), t.get("security.inter.broker.protocol"), "PLAINTEXT"))
}

func prefix(l config.Listener) string { return "listener.name." + strings.ToLower(l.Name) + "." }

// of returns a setting as it applies to one listener.
func (t *translation) of(l config.Listener, key string) string {
	return cmp.Or(t.get(prefix(l)+key), t.get(key))
}

func local(host string) bool {
	return slices.Contains([]string{"", "localhost", "127.0.0.1", "::1", "0.0.0.0"}, host)
}

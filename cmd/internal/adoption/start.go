package adoption

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/adopt"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// firstHTTPPort is that of the default http.listener.
const firstHTTPPort = 9644

func (h *oldHome) setting(key string) string {
	value, _ := config.Find(h.settings, key)
	return strings.TrimSpace(value)
}

// peerHint finds the node's address in Kafka's settings. Invalid ones give no hint; startWarning reports them.
func (h *oldHome) peerHint() (hint adopt.PeerHint) {
	hint.InterBroker = strings.ToUpper(cmp.Or(h.setting("inter.broker.listener.name"),
		h.setting("security.inter.broker.protocol")))
	controller, _, _ := strings.Cut(h.setting("controller.listener.names"), ",")
	for _, listener := range config.SplitList(h.setting("listeners")) {
		if name, _, _ := strings.Cut(listener, "://"); strings.EqualFold(name, strings.TrimSpace(controller)) {
			_, _ = fmt.Sscan(listener[strings.LastIndex(listener, ":")+1:], &hint.Port)
		}
	}
	voters, _ := config.ParseVoters(h.setting("controller.quorum.voters"))
	for _, v := range voters {
		if fmt.Sprint(v.ID) == cmp.Or(h.setting("node.id"), h.setting("broker.id")) {
			hint.Host, hint.Port = v.Host, v.Port
		}
	}
	return hint
}

// startSettings returns what troupe start needs in addition to Kafka's file, as KEY=VALUE.
func (h *oldHome) startSettings(node *adopt.Adoption, brokers []adopt.Broker) (set []string) {
	if h.file == "" {
		set = append(set, fmt.Sprint("node.id=", node.Node))
	}
	set = append(set, "log.dirs="+strings.Join(node.LogDirs, ","))
	if h.apart || node.MetadataDir != node.LogDirs[0] {
		set = append(set, "metadata.log.dir="+node.MetadataDir)
	}
	var voters []string
	for _, b := range brokers {
		voters = append(voters, fmt.Sprintf("%d@%s", b.ID, b.Address()))
	}
	brokerOnly, had := h.setting("process.roles") == "broker", config.SplitList(h.setting("controller.quorum.voters"))
	if brokerOnly {
		set = append(set, "process.roles=broker,controller")
	}
	if (len(voters) > 1 || len(had) > 0) && !slices.Equal(had, voters) {
		set = append(set, "controller.quorum.voters="+strings.Join(voters, ","))
	}
	servers := config.SplitList(h.setting("controller.quorum.bootstrap.servers"))
	if len(servers) > 1 || len(servers) == 1 && (brokerOnly || len(voters) > 1) {
		set = append(set, "controller.quorum.bootstrap.servers=")
	}
	if len(brokers) == 1 {
		return set
	}
	for _, key := range []string{"default.replication.factor", "min.insync.replicas"} { // troupe's defaults are higher
		if h.file != "" && h.setting(key) == "" {
			set = append(set, key+"=1")
		}
	}
	at := slices.IndexFunc(brokers, func(b adopt.Broker) bool { return b.ID == node.Node })
	return append(set, h.listenerSettings(brokers[at], brokers[:at])...)
}

// listenerSettings returns the addresses and the rack of a node of a cluster, as far as Kafka's file lacks them.
func (h *oldHome) listenerSettings(self adopt.Broker, before []adopt.Broker) (set []string) {
	if h.peerHint().Port == 0 {
		set = append(set, "peer.listeners="+self.Address())
	}
	neighbours := slices.DeleteFunc(slices.Clone(before), func(b adopt.Broker) bool { return b.Host != self.Host })
	if _, named := config.Find(h.settings, "http.listener"); !named && len(neighbours) > 0 {
		set = append(set, fmt.Sprint("http.listener=localhost:", firstHTTPPort+len(neighbours)))
	}
	if self.Rack != "" && h.setting("broker.rack") == "" {
		set = append(set, "broker.rack="+self.Rack)
	}
	if h.file != "" {
		return set
	}
	var listeners, protocols []string
	for _, l := range self.Listeners {
		listeners = append(listeners, l.Name+"://"+config.Listener(l).Address())
		protocols = append(protocols, l.Name+":"+l.Protocol)
	}
	return append(set, "listeners="+strings.Join(listeners, ","),
		"listener.security.protocol.map="+strings.Join(protocols, ","))
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// startCommand returns the command line for a POSIX shell.
func (h *oldHome) startCommand(set []string) string {
	words := []string{"troupe", "start"}
	if h.file != "" {
		words = append(words, "--config", h.file)
	}
	for _, s := range set {
		words = append(words, "--set", s)
	}
	for i, w := range words {
		if !plainWord.MatchString(w) {
			words[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

// startWarning returns what the start command lacks, or "".
func (h *oldHome) startWarning(found *adopt.Cluster, set []string) string {
	var lacks []string
	if found.ACLs > 0 && !h.guarded {
		lacks = append(lacks, "this command enforces no ACLs, so every client has full access: add Kafka's listeners "+
			"and super.users, and authorizer.class.name="+config.StandardAuthorizer)
	}
	if h.file == "" && len(found.Brokers) > 1 {
		lacks = append(lacks, "this command lacks the settings of Kafka's server.properties, such as "+
			"min.insync.replicas and log.retention.hours: add them before the first start")
	}
	if err := server.CheckStart(h.file, set); err != nil {
		text := "this command needs a change: " + err.Error()
		if p, ok := errors.AsType[*problem.Error](err); ok && p.Next != "" {
			text += "; " + p.Next
		}
		lacks = append(lacks, strings.Join(strings.Fields(text), " "))
	}
	return strings.Join(lacks, "; ")
}

// Package container translates a deployment written for the apache/kafka, confluentinc/cp-kafka or Bitnami image into
// broker settings. It is pure: variables and files come in as arguments.
//
// A derived setting fills a gap and does not replace one of the user's, unless the function says why. Paths that no
// variable names are only searched in troupe's image. Invalid settings are left for package config to report.
//
// Source: the configure scripts of the first two images; Bitnami's libkafka.sh and kafka-env.sh.
package container

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// Files is the file system of the container.
type Files interface {
	// Exists is false only if the path is known to be absent.
	Exists(path string) bool
	Text(path string) (string, error)
}

// Host is what the process finds around it.
type Host struct {
	Name      string
	Variables map[string]string
	Defaults  []protocol.ConfigEntry // of troupe's image; none outside it
	Mounts    []string               // mount points
	Files     Files
}

func (h Host) inImage() bool { return len(h.Defaults) > 0 }

// Deployment is the result of a translation.
type Deployment struct {
	Settings  []protocol.ConfigEntry // sorted
	Warnings  []config.Warning
	ClusterID string            // for a new cluster; empty: random
	Users     map[string]string // passwords of the first SCRAM users, by name
	// NeedsPeerSecret is set if an unauthenticated peer listener would bypass the authentication of another listener.
	NeedsPeerSecret bool
}

// Error is a deployment that cannot run, and the change that fixes it.
type Error struct{ What, Fix string }

func (e *Error) Error() string { return e.What + ": " + e.Fix }

var translated = regexp.MustCompile(`^KAFKA_((KRAFT_)?CLUSTER_ID|CLIENT_(USERS|PASSWORDS)|CERTIFICATE_PASSWORD|` +
	`INTER_BROKER_(USER|PASSWORD)|TLS_(TYPE|TRUSTSTORE_FILE|\w*CLIENT_AUTH)|SSL_\w+_(FILENAME|CREDENTIALS))(_FILE)?$`)

// Translates reports whether a variable has an effect although it is not named after a setting.
func Translates(variable string) bool { return translated.MatchString(variable) }

type translation struct {
	Host
	Deployment
	values map[string]string
	err    error // the first one
}

// Translate completes the user's settings, of which later ones win. pinnedDirs says that log.dirs comes from
// TROUPE_LOG_DIRS or a flag, which earlier images honoured too. The error is an *Error.
func Translate(h Host, settings []protocol.ConfigEntry, pinnedDirs bool) (Deployment, error) {
	t := &translation{Host: h, values: map[string]string{}}
	for _, e := range settings {
		t.values[e.Key] = e.Value
	}
	if t.get("process.roles") == "controller" { // its other errors would only distract
		return Deployment{}, &Error{"process.roles=controller is not supported: every node is also a broker",
			"remove the controller-only nodes; on each broker, set process.roles=broker,controller and list all " +
				"brokers with an unused port, such as " + votersKey + "=1@a:9093,2@b:9093,3@c:9093"}
	}
	t.defaults(pinnedDirs)
	t.completeListeners()
	t.stores()
	t.users()
	t.allowedURLs()
	t.revocation()
	t.quorum()
	t.clusterID()
	if t.Variables["KAFKA_CREATE_TOPICS"] != "" {
		t.warn("KAFKA_CREATE_TOPICS", "KAFKA_CREATE_TOPICS has no effect: create the topics with troupe apply")
	}
	for key, value := range t.values {
		t.Settings = append(t.Settings, protocol.ConfigEntry{Key: key, Value: value})
	}
	t.Settings = config.Sort(t.Settings)
	return t.Deployment, t.err
}

func (t *translation) get(key string) string { return strings.TrimSpace(t.values[key]) }

// fill sets a key that is not set yet.
func (t *translation) fill(key, value string) {
	if _, set := t.values[key]; !set && value != "" {
		t.values[key] = value
	}
}

func (t *translation) warn(key, format string, args ...any) {
	t.Warnings = append(t.Warnings, config.Warning{Key: key, Text: fmt.Sprintf(format, args...)})
}

func (t *translation) fail(what, fix string) {
	if t.err == nil {
		t.err = &Error{what, fix}
	}
}

// read returns the text of a file without its final line breaks, like a shell's command substitution.
func (t *translation) read(path string) string {
	text, err := t.Files.Text(path)
	if err != nil {
		t.fail(err.Error(), "mount "+path+" as a text file that the broker's user can read")
	}
	return strings.TrimRight(text, "\r\n")
}

// variable returns a variable that Bitnami's image also reads from the file in NAME_FILE.
func (t *translation) variable(name string) string {
	if path := t.Variables[name+"_FILE"]; path != "" {
		return t.read(path)
	}
	return t.Variables[name]
}

var clusterIDPattern = regexp.MustCompile(`^[\w+/=.-]{1,64}$`)

// clusterID takes the configured ID, except where two metadata logs with that ID could meet: the ID is how nodes tell
// their own cluster from another.
func (t *translation) clusterID() {
	id := cmp.Or(t.variable("KAFKA_CLUSTER_ID"), t.variable("KAFKA_KRAFT_CLUSTER_ID"), t.Variables["CLUSTER_ID"])
	id = strings.Trim(id, "\"' \r") // compose's list form keeps quotes
	expect, _ := strconv.Atoi(t.get("peer.bootstrap.expect"))
	switch {
	case id == "":
	case !clusterIDPattern.MatchString(id):
		t.warn("cluster.id", "the cluster ID %q is ignored: use up to 64 letters, digits, - and _", id)
	case t.get("peer.listeners") != "" && (t.get("peer.join") == "" || expect == 1):
		t.warn("cluster.id", "the cluster ID %s is ignored: this node bootstraps alone, "+
			"and would create a second cluster with that ID if it lost its data", id)
	default:
		t.ClusterID = id
		t.refuseTwin()
	}
}

// refuseTwin lets only the lowest voter bring the data of a single-node cluster that has the configured ID.
func (t *translation) refuseTwin() {
	if !slices.ContainsFunc(t.voters(), func(v config.Voter) bool { return v.ID < t.nodeID() }) {
		return
	}
	for _, dir := range t.logDirs() {
		meta := t.meta(dir)
		if meta["cluster.id"] == t.ClusterID && meta["troupe.format"] != "" && meta["troupe.joined"] == "" {
			t.fail(dir+" holds a single-node cluster, which cannot be merged with that of the other voters",
				"list only this node in "+votersKey+" to keep its data, or start it with an empty volume")
		}
	}
}

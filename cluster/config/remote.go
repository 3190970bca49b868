package config

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unique"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Settings of tiered storage (KIP-405, KIP-950).
const (
	// RemoteURL is the broker setting that names the object store.
	RemoteURL = "remote.storage.url"
	// RemoteNewTopics is the broker setting that makes new topics tiered by default.
	RemoteNewTopics = "remote.storage.new.topics"
	// RemoteEnable is the topic setting that makes a topic tiered. It has no broker default.
	RemoteEnable = "remote.storage.enable"

	remoteSystemEnable    = "remote.log.storage.system.enable"
	remoteCopyDisable     = "remote.log.copy.disable"
	remoteDeleteOnDisable = "remote.log.delete.on.disable"

	// sameAsRetention is the value of local.retention.* that stands for retention.*.
	sameAsRetention = -2
)

var storeURL = Valid{Rule: connection.URLForms, ok: func(v value) bool {
	if v.text == "" {
		return true
	}
	u, err := url.Parse(v.text)
	if err != nil || u.User != nil || strings.ContainsAny(v.text, "?#") {
		return false
	}
	return connection.Cloud(v.text) != "" && u.Host != "" && !strings.Contains(u.Host, ":") ||
		u.Scheme == "file" && u.Host == "" && len(u.Path) > 1
}}

// HasRemoteStorage reports whether the broker has an object store for tiered storage.
func (b *Broker) HasRemoteStorage() bool { return b.String(RemoteURL) != "" }

// checkRemote refuses broker settings of tiered storage that contradict each other.
func (b *Broker) checkRemote() error {
	_, explicit := Find(b.values.Static, remoteSystemEnable)
	switch {
	case b.HasRemoteStorage() && explicit && !b.Bool(remoteSystemEnable):
		return &Invalid{Key: remoteSystemEnable, Conflict: true, Reason: remoteSystemEnable + "=false contradicts " +
			RemoteURL + ", which turns tiered storage on: remove one of them"}
	case !b.HasRemoteStorage() && b.Bool(RemoteNewTopics):
		return &Invalid{Key: RemoteNewTopics, Conflict: true, Reason: RemoteNewTopics + "=true requires " + RemoteURL}
	}
	return b.checkStoreMove()
}

// IsTiered reports whether a topic's own settings turn tiered storage on.
func IsTiered(settings []protocol.ConfigEntry) bool { return isTrue(settings, RemoteEnable) }

// remote returns zero for a topic that is not tiered. It leaves Generation to the caller, which has the metadata.
func (r *resolver) remote() protocol.RemoteConfig {
	if !r.get(RemoteEnable).truth {
		return protocol.RemoteConfig{}
	}
	return protocol.RemoteConfig{
		Enabled:      true,
		CopyDisabled: r.get(remoteCopyDisable).truth,
		LocalTime:    milliseconds(r.localLimit("retention.ms")),
		LocalBytes:   r.localLimit("retention.bytes"),
		CopyLag:      r.copyLag(),
	}
}

func (r *resolver) copyLag() (none unique.Handle[protocol.CopyLag]) {
	ms, bytes := r.number("remote.copy.lag.ms"), r.number("remote.copy.lag.bytes")
	if ms == 0 || bytes == 0 {
		return none
	}
	return unique.Make(protocol.CopyLag{Time: milliseconds(ms), Bytes: bytes})
}

// localLimit returns the local counterpart of retention.ms or retention.bytes; -1 is unlimited.
func (r *resolver) localLimit(total string) int64 {
	if local := r.number("local." + total); local != sameAsRetention {
		return local
	}
	return max(-1, r.number(total))
}

// ValidateTiering checks a change of a topic's own settings from has to will. The error is an *Invalid. Unlike Kafka,
// it accepts compacted topics. Source: LogConfig.validateTopicLogConfigValues.
func (b *Broker) ValidateTiering(has, will []protocol.ConfigEntry) error {
	switch {
	case IsTiered(will):
		return cmp.Or(b.checkLocalLimit(will, "retention.bytes"), b.checkLocalLimit(will, "retention.ms"))
	case IsTiered(has) && !isTrue(will, remoteDeleteOnDisable):
		return &Invalid{Key: RemoteEnable, Conflict: true, Reason: "It is invalid to disable remote storage without " +
			"deleting remote data. To keep the remote data and stop uploads, set " + RemoteEnable + "=true," +
			remoteCopyDisable + "=true. To delete all remote data, set " + RemoteEnable + "=false," +
			remoteDeleteOnDisable + "=true."}
	}
	return nil
}

// checkLocalLimit compares retention.ms or retention.bytes of a tiered topic with its local counterpart.
func (b *Broker) checkLocalLimit(settings []protocol.ConfigEntry, total string) error {
	r, key := resolver{values: b.values, overrides: settings}, "local."+total
	local, limit := r.localLimit(total), max(-1, r.number(total))
	_, own := Find(settings, key)
	invalid := &Invalid{Key: key, Value: strconv.FormatInt(local, 10)}
	switch {
	case local == limit:
		return nil
	case isTrue(settings, remoteCopyDisable):
		invalid.Reason = fmt.Sprintf("Value must equal %s (%d) when %s is true, because nothing more is uploaded",
			total, limit, remoteCopyDisable)
	case limit == -1:
		return nil
	case !own && b.Bool(RemoteNewTopics):
		// A client that knows nothing of tiered storage must still be able to choose a short retention.
		return nil
	case local == -1:
		invalid.Reason = fmt.Sprintf("Value must not be -1 as %s value is set as %d", total, limit)
	case local > limit:
		invalid.Reason = fmt.Sprintf("Value must not be more than %s property value: %d", total, limit)
	default:
		return nil
	}
	invalid.Reason += fmt.Sprintf("; set %s=-2 on the topic to use %s", key, total)
	return invalid
}

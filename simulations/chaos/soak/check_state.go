package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// state is a cluster's resources, as its APIs show them to a client other than the troupe command. An operation says
// what it changes by changing world.expected.
type state map[string]string

// ownedSettings are set by the cluster or a command, and are not in the manifest.
var ownedSettings = []string{
	"backup.series", "backup.damage", "mirror.source", "iceberg.rebuild.id", "iceberg.rebuild.accept.loss",
}

// replace makes the keys with a prefix equal to some values.
func (s state) replace(prefix string, values map[string]string) {
	maps.DeleteFunc(s, func(key, _ string) bool { return strings.HasPrefix(key, prefix) })
	for key, value := range values {
		s[prefix+key] = value
	}
}

func shape(partitions, replicas int) string {
	return fmt.Sprintf("%d partitions with %d replicas", partitions, replicas)
}

func aclKey(principal, operation, kind, name string) string {
	return strings.Join([]string{"acl", principal, operation, kind, name}, "/")
}

// checkState compares production with what the operations have announced. It waits for automatic replica moves.
func (w *world) checkState() {
	var got state
	defer func() {
		if got != nil {
			w.expected = got // so that -keep-going reports a difference once
		}
	}()
	w.awaitFor(time.Minute, commands, "the cluster is not as the commands have said", func() (err error) {
		got, err = w.readState()
		if err != nil {
			return err
		}
		var differences []error
		for _, key := range slices.Sorted(maps.Keys(got)) {
			if want, expected := w.expected[key]; !expected || want != got[key] {
				differences = append(differences, fmt.Errorf("%s is %q instead of %q", key, got[key], want))
			}
		}
		for _, key := range slices.Sorted(maps.Keys(w.expected)) {
			if _, exists := got[key]; !exists {
				differences = append(differences, fmt.Errorf("%s (%s) is gone", key, w.expected[key]))
			}
		}
		return errors.Join(differences...)
	})
}

// adopt expects the keys with some prefixes to stay as they are now. It is for values that a command chooses.
func (w *world) adopt(prefixes ...string) {
	var got state
	w.await(health, "the cluster's resources cannot be read", func() (err error) {
		got, err = w.readState()
		return err
	})
	for _, prefix := range prefixes {
		w.expected.replace(prefix, nil)
		for key, value := range got {
			if strings.HasPrefix(key, prefix) {
				w.expected[key] = value
			}
		}
	}
}

func (w *world) readState() (state, error) {
	ctx, cancel := context.WithTimeout(w.ctx, 20*time.Second)
	defer cancel()
	client := w.prod.client("admin", "state")
	defer client.Close()
	admin, s := kadm.NewClient(client), state{}
	err := errors.Join(s.readTopics(ctx, admin), s.readNodes(ctx, admin), s.readAccess(ctx, admin),
		s.readServices(w.prod))
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (s state) readTopics(ctx context.Context, admin *kadm.Client) error {
	topics, err := admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(topics, func(name string, _ kadm.TopicDetail) bool { return strings.HasPrefix(name, scratch) })
	for name, t := range topics {
		replicas := len(t.Partitions[0].Replicas)
		for _, p := range t.Partitions {
			if len(p.Replicas) != replicas {
				return fmt.Errorf("the partitions of %s have different numbers of replicas", name)
			}
		}
		s["topic/"+name] = shape(len(t.Partitions), replicas)
		s["id/"+name] = t.ID.String()
	}
	configs, err := admin.DescribeTopicConfigs(ctx, topics.Names()...)
	for _, c := range configs {
		err = errors.Join(err, s.addSettings("config/"+c.Name+"/", c, kmsg.ConfigSourceDynamicTopicConfig))
	}
	return err
}

func (s state) addSettings(prefix string, resource kadm.ResourceConfig, source kmsg.ConfigSource) error {
	for _, c := range resource.Configs {
		switch {
		case c.Source != source:
		case slices.Contains(ownedSettings, c.Key):
			s["owned/"+prefix+c.Key] = c.MaybeValue()
		default:
			s[prefix+c.Key] = c.MaybeValue()
		}
	}
	return resource.Err
}

func (s state) readNodes(ctx context.Context, admin *kadm.Client) error {
	metadata, err := admin.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	s["cluster-id"] = metadata.Cluster
	for _, b := range metadata.Brokers {
		s[fmt.Sprint("node/", b.NodeID)] = b.Host
	}
	own, ownErr := admin.DescribeBrokerConfigs(ctx, metadata.Brokers.NodeIDs()...)
	for _, c := range own {
		err = errors.Join(err, s.addSettings("broker/"+c.Name+"/", c, kmsg.ConfigSourceDynamicBrokerConfig))
	}
	defaults, defaultsErr := admin.DescribeBrokerConfigs(ctx)
	for _, c := range defaults {
		err = errors.Join(err, s.addSettings("cluster/", c, kmsg.ConfigSourceDynamicDefaultBrokerConfig))
	}
	return errors.Join(err, ownErr, defaultsErr)
}

func (s state) readAccess(ctx context.Context, admin *kadm.Client) error {
	filter := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny)
	acls, err := admin.DescribeACLs(ctx, filter.Allow().AllowHosts().Deny().DenyHosts())
	for _, result := range acls {
		err = errors.Join(err, result.Err)
		for _, a := range result.Described {
			kind := strings.Replace(strings.ToLower(a.Type.String()), "transactional_id", "transaction", 1)
			name := a.Name
			if a.Pattern == kadm.ACLPatternPrefixed {
				name += "*"
			}
			key := aclKey(a.Principal, strings.ToLower(a.Operation.String()), kind, name)
			s[key] = strings.ToLower(a.Permission.String())
		}
	}
	quotas, quotasErr := admin.DescribeClientQuotas(ctx, false, nil)
	for _, q := range quotas {
		for _, v := range q.Values {
			name := strings.TrimSuffix(strings.TrimPrefix(q.Entity.String(), "{user="), "}")
			s["quota/"+name+"/"+v.Key] = fmt.Sprintf("%.0f", v.Value)
		}
	}
	users, usersErr := admin.DescribeUserSCRAMs(ctx)
	for name, u := range users {
		s["user/"+name] = fmt.Sprint(u.CredInfos)
	}
	return errors.Join(err, quotasErr, usersErr)
}

// readServices reads the schema registry and Connect.
func (s state) readServices(c *cluster) error {
	var subjects []string
	err := c.getJSON(registryPort, "/subjects", &subjects)
	for _, subject := range subjects {
		var versions []int
		err = errors.Join(err, c.getJSON(registryPort, "/subjects/"+subject+"/versions", &versions))
		s["schema/"+subject] = fmt.Sprint(len(versions))
	}
	var config map[string]string
	err = errors.Join(err, c.getJSON(workerPort, "/connectors/"+connector+"/config", &config))
	delete(config, "name")
	delete(config, "database.password")
	s.replace("connector/config/", config)
	var status struct{ Connector struct{ State string } }
	err = errors.Join(err, c.getJSON(workerPort, "/connectors/"+connector+"/status", &status))
	s["connector/state"] = status.Connector.State
	return err
}

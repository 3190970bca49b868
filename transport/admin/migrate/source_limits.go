package migrate

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// sourceLimits lists the checks that the source's API versions do not allow.
func (m *Migration) sourceLimits(ctx context.Context) (out link.Items) {
	versions, err := apiVersions(ctx, m.config.Source)
	if err != nil {
		return unchecked("API versions", err)
	}
	for _, need := range []struct {
		key          kmsg.Key
		version      int16
		name, effect string
	}{
		{kmsg.OffsetFetch, 7, "transactional offsets", "offsets in an open transaction are not detected"},
		{kmsg.Metadata, 10, "topic IDs", "a recreated topic is detected only by its records"},
		{kmsg.DescribeUserSCRAMCredentials, 0, "users", "create its SCRAM users on the target yourself"},
		{kmsg.ListTransactions, 0, "transactional outputs", "name the output topics of an --application with --topics"},
		{kmsg.DescribeShareGroupOffsets, 1, "share groups", "acknowledged records may be delivered again"},
	} {
		has, known := versions[need.key]
		if known && has[1] >= need.version || !known && need.key == kmsg.DescribeShareGroupOffsets {
			continue
		}
		out = append(out, clusterItem(need.name, link.LeftOut, "not checked: the source lacks %s v%d, so %s",
			need.key.Name(), need.version, need.effect)...)
	}
	return out
}

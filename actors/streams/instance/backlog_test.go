package instance

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

func TestAJoinWaitsForAnInputWhoseFetchesReturnNothing(t *testing.T) {
	cluster, config := fake(t)
	config.Client = append(config.Client, kgo.DisableFetchSessions(), kgo.FetchMaxWait(50*time.Millisecond))
	create(t, config, "contacts", 1)
	create(t, config, "mails", 1)
	key := []byte("k")
	write(t, client(t, config.Brokers), &kgo.Record{Topic: "mails", Key: key, Value: key},
		&kgo.Record{Topic: "contacts", Key: key, Value: key, Timestamp: time.Now().Add(-time.Hour)})
	contacts, probes := cluster.TopicInfo("contacts").TopicID, 0
	cluster.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fetch := r.(*kmsg.FetchRequest)
		for _, topic := range fetch.Topics {
			if topic.TopicID != contacts || probes == 2 { // the second probe comes after streams.Patience
				continue
			}
			topic.Partitions[0].FetchOffset = 1 // so the response is empty
			if fetch.MaxWaitMillis == 0 {
				probes++
			}
		}
		return nil, nil, false
	})
	b := streams.NewBuilder("mailing")
	table := streams.TableFrom(b, textTopic("contacts"), "contacts")
	found := func(_ string, row *string) string { return fmt.Sprint(row != nil) }
	streams.To(streams.LeftJoinTable(streams.From(b, textTopic("mails")), table, "j", found), names)
	start(t, b, config)
	copied(t, config, "true")
}

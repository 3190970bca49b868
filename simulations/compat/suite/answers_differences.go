package main

import "regexp"

// expectedDifference is a difference between troupe's answers and Apache Kafka's that is as it shall be, or is known.
type expectedDifference struct {
	question string // an expression for the whole names of those that show it
	path     string // an expression for the whole path of the values
	why      string
	kafka    bool // two of Apache Kafka may differ in it too
	ended    bool // only where Apache Kafka ended the connection
}

var expectedDifferences = []expectedDifference{
	{".*", ".* order", "Apache Kafka answers in the order of its hash tables; troupe in that of the request or of the names", true, false},
	{".*", ".*__share_group_state.*", "the state of share-partitions is with the coordinators of groups (group/share), and has no topic of its own", false, false},
	{"ApiVersions/(plain|this-broker)", ".* (ApiKeys|SupportedFeatures|FinalizedFeatures).*", "what is not served, or not yet in this version, and features that go with it (transport/kafka/api/skipped.go)", false, false},
	{"(CreateTopics|DescribeConfigs|.*/shown-.*).*", `.*Configs\[(durability|mirror.source|schema.registry.store|schema.registry.read.only|share.key.order.enable|share.retry.backoff.*|errors.deadletterqueue.set.by)\].*`, "troupe's own settings", false, false},
	{"(CreateTopics|DescribeConfigs|.*/shown-.*).*", `.*Configs\[(confluent\.)?(key|value)\.(schema|subject)\..*`,
		"settings of schema validation, which Apache Kafka does not have", false, false},
	{"(CreateTopics|DescribeConfigs|.*/shown-.*).*", `.*Configs\[((log\.)?iceberg\..*|share\.stop\.on\.data\.loss)\]`,
		"settings of tables and of data loss in queues, which Apache Kafka does not have", false, false},
	{"DescribeConfigs/broker", `.*Configs\[((auto\.(balance|demotion)|backup|console|schema\.registry)\..*` +
		`|broker\.(maintenance.*|stall\.timeout\.ms)|log\.(io|journal|scrub|set\.aside|tail)\..*` +
		`|config\.environment\.format|memory\.limit\.bytes|metadata\.rollback\.detected|native\.clients\.enable` +
		`|ssl\.(allow\.common\.name|client\.certificate\.strict))\]`,
		"settings of features that Apache Kafka does not have", false, false},
	{"(CreateTopics|DescribeConfigs|.*/shown-.*).*", `.*Configs\[(share.assign|streams|consumer.assign).*`, "settings of what is not built: assignments at intervals, assignors of streams groups", false, false},
	{"(CreateTopics|DescribeConfigs|.*/shown-.*).*", `.*Configs\[min.insync.replicas\].*`, "Apache Kafka sets it for the whole cluster when its eligible leader replicas begin (KIP-966)", false, false},
	{"DescribeConfigs/broker", `.*Configs\[(allow.everyone|cluster.max|controlled|eligible|follower.repl|group.consumer.regex|group.coordinator.max|http|inter.broker.protocol|leader\.|log.durability|log.initial).*`,
		"troupe's own settings, and those of Apache Kafka that it does not show", false, false},
	{"DescribeConfigs/broker", `.*Configs\[(audit|connect.enable|flight|logging|producer.id.exp|protected|replica.alter|replica.move|sasl.secrets|server.max|super.users|tracing|transaction.coordinator.max|unclean|unstable).*`, "the same", false, false},
	{"DescribeConfigs/broker", `.*Configs\[(sasl.oauthbearer|group.share|group.streams|group.consumer.*assignment|remote|log.remote|follower.fetch|group.coordinator.(back|cached)|controller.quorum.fetch|config.providers).*`,
		"settings of what is not built: tokens that a broker gets for itself, Kafka's tiered storage plugins (troupe has remote.storage.*), assignors of streams groups, assignments at intervals and on other threads, KRaft's fetching; config.providers has its own description", false, false},
	{"DescribeConfigs/broker", `.*Configs\[(controller|listeners|listener.security|advertised.listeners|process.roles|broker.id|log.dir|(offsets.topic|transaction.state.log).*(factor|isr)).*`,
		"the two are started with other listeners, roles and directories", true, false},
	{"DescribeConfigs/broker", `.*Configs\[(metric.reporters|principal.builder|group.coordinator.rebalance|sasl.enabled|socket.receive).*`,
		"defaults that say what there is: no classes of Java, SCRAM, the protocols that cannot be turned off; and a larger buffer to receive", false, false},
	{"DescribeConfigs/broker", `.*Configs\[(auto.replica|broker.heartbeat|broker.session|peer|replica.lag|replica.rebalance).*`, "how nodes find each other is troupe's own, and they know sooner that one is gone", false, false},
	{"DescribeConfigs/broker", `.*Configs\[share.coordinator.*`, "the state of share-partitions is with the coordinators of groups (group/share)", false, false},
	{"DescribeConfigs/default-broker", `.*Configs`, "the same", false, false},
	{"(DescribeConfigs|.*/shown-.*).*", `.*ConfigSynonyms.*`, "troupe names every setting that the value may come from, log.retention.hours for retention.ms", false, false},
	{"DescribeConfigs/twice", `.*#2\]`, "a resource is described once, however often it is named: an answer is not to grow by asking the same thing often", false, false},
	{"IncrementalAlterConfigs/op-9", ".*", "Apache Kafka fails with UNKNOWN_SERVER_ERROR; the request is invalid", false, false},
	{"IncrementalAlterConfigs/broker-unknown-key", ".*", "Apache Kafka keeps what it does not know for its plug-ins; troupe has none, and settings fail closed", false, false},
	{"AlterConfigs/twice|Produce/null-records|AddPartitionsToTxn/by-broker-(nothing|with-empty-Transactions)", ".*", "Apache Kafka never answers", false, false},
	{"AlterClientQuotas/not-an-ip", `.*\.ErrorMessage`, "troupe takes addresses, and no names of hosts", false, false},
	{"DescribeQuorum/plain", ".*Listeners.*", "every broker is a controller, and is asked by the listener of its clients", true, false},
	{"Metadata/(unknown|auto-creation)", ".*", "a topic that the request makes is there when it is answered (docs/guarantees.md)", false, false},
	{"Metadata/.*id.*", "Metadata (Brokers|ClusterID|ControllerID|ErrorCode|Topics).*", "Apache Kafka sends no brokers with what it refuses as a whole; troupe refuses the row", false, false},
	{"CreateTopics/validate-only", `CreateTopics Topics\[q.*new.*`, "what is not made has no id", false, false},
	{"DeleteTopics/id-beside-name", ".*", "a row for every row of the request, where Apache Kafka has one for the topic", false, false},
	{"DescribeTopicPartitions/empty-name", ".*", "Apache Kafka fails with UNKNOWN_SERVER_ERROR; the name is illegal", false, false},
	{"Produce/before-version-3", ".*", "Apache Kafka ends the connection; troupe answers, so that the client's log says why", false, false},
	{"(Produce|Fetch|InitProducerId|EndTxn)/.*", `Produce[^.]*\.Partitions\[[^.]*\]\.ErrorMessage`, "troupe says what is wrong with the batch", false, false},
	{"Produce/.*", `.*\.LogStartOffset`, "a refusal has its code and nothing else", false, false},
	{"Produce/sequences", `.*\.LogAppendTime`, "a duplicate under create time has no time of its appending", false, false},
	{"Produce/keyless", `.*ErrorRecords.*\.ErrorMessage`, "the text does not repeat the name of the partition in whose row it stands", false, false},
	{"Produce/claims-append-time", `.*`, "what only a broker may set is refused; Apache Kafka overwrites it", false, false},
	{"Produce/unknown-codec", `.*\.ErrorCode`, "Apache Kafka fails with UNKNOWN_SERVER_ERROR; the codec is not supported", false, false},
	{".*-with-null-.*", ".*", "a null where a list belongs is an empty one; Apache Kafka ends the connection", false, true},
	{"DescribeLogDirs/some-with-null-Topics", `.*\.Size`, "what all questions before wrote, each of them twice or once", true, false},
	{`IncrementalAlterConfigs/.*-as-(a-blank|a-comma.*|a-gap|blanks|one-twice)`, ".*",
		"a list is kept as it was written, and refused if an item is missing or there twice; Apache Kafka does the one or the other by setting", false, false},
	{".*/(no-partitions?|no-topics)|.*-with-empty-(Topics|Markers.Topics)(.Partitions)?", ".*", "troupe answers every row of the request, Apache Kafka leaves out a topic without partitions", false, false},
	{"(ListOffsets|DeleteRecords)/twice.*", ".*", "a row for every row of the request, where Apache Kafka has one for each partition", false, false},
	{"(ListOffsets|Fetch)/isolation-9|Fetch/negative-bytes", ".*", "Apache Kafka fails with UNKNOWN_SERVER_ERROR; troupe takes an unknown isolation for none, and fewer bytes than none for none", false, false},
	{"JoinGroup/static-empty-name", ".*", "an empty instance id is none, also in the member id", false, false},
	{"ListGroups/.*", `ListGroups Groups\[.*`, "a group without members and offsets is gone at once, where Apache Kafka keeps it until it looks for expired offsets", false, false},
	{"ConsumerGroup.*", ".*HeartbeatIntervalMillis", "members come back sooner while partitions move", false, false},
	{"ConsumerGroupHeartbeat/(no-timeout|null-owned|owned-at-first-with-null-Topics)", ".*ErrorCode", "librdkafka's heartbeat after it left a group, which is no valid join, makes it join instead of ending it for good", false, false},
	{"ConsumerGroupHeartbeat/empty-assignor", ".*", "an empty assignor is none", false, false},
	{"ConsumerGroupHeartbeat/epoch-.*", ".*ErrorMessage", "the text has the epoch, and how far one change takes that is the coordinator's own affair", false, false},
	{"ShareGroupHeartbeat/first.*", ".*Assignment.*", "partitions are assigned at once; Apache Kafka prepares their state first", false, false},
	{"StreamsGroupHeartbeat/(internal-topic|epoch-minus-3)", ".*ErrorMessage", "the same in other words", false, false},
	{"ShareGroupHeartbeat/empty-member", ".*ErrorMessage", "the answer says what is wrong", false, false},
	{"ShareGroupDescribe/one.*", ".*GroupEpoch", "how far one change takes it is the coordinator's own affair", false, false},
	{"Share(Fetch|Acknowledge)/.*", `.*(CurrentLeader.*|Partitions\[1\])`,
		"a leader that nobody has to know is -1, where Apache Kafka says 0; and its first answer may lack a partition without records", false, false},
	{"ShareAcknowledge/.*-with-empty-.*", ".*", "a partition of which nothing is said has its row; Apache Kafka leaves it out", false, false},
	{"DescribeShareGroupOffsets/one-with-null-Groups.Topics", `.*Partitions\[1\].*`, "an empty partition has its beginning as soon as a member has it; Apache Kafka waits for the first state that it writes", false, false},
	{"DescribeShareGroupOffsets/one-with-empty-Groups.Topics.Partitions", ".*", "Apache Kafka fails with UNKNOWN_SERVER_ERROR; no partitions are asked for", false, false},
	{"OffsetFetch/consumer-group", "OffsetFetch#7.*", "Apache Kafka fails with UNKNOWN_SERVER_ERROR; a member without id is not known", false, false},
}

// excuse is the entry that a difference is expected by; nil if there is none. ended says that Apache Kafka ended the connection.
func excuse(question string, d difference, ended bool) *expectedDifference {
	for i := range expectedDifferences {
		if e := &expectedDifferences[i]; (ended || !e.ended) && whole(e.question).MatchString(question) && whole(e.path).MatchString(d.path) {
			return e
		}
	}
	return nil
}

func whole(expression string) *regexp.Regexp { return regexp.MustCompile("^(?:" + expression + ")$") }

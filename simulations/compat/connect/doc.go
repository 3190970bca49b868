// Package connect compares Kafka Connect in troupe with Apache Kafka Connect, and has connectors work with the systems that they are for.
//
// What Kafka Connect's REST interface answers is in testdata/rest.json. go test ./simulations/compat/connect -run Answer -args -ask-kafka-connect asks it again: a
// distributed worker with the file connectors, on a broker of ours.
//
// Tests at full size run when a variable says how large: CONNECT_TASKS=500, SNAPSHOT_ROWS=10000000, MIRROR_RECORDS=1000000, PIPELINE_KILLS=100, CONNECT_NODE_KILLS=3. The first three measure, and want a
// machine that does nothing else.
package connect

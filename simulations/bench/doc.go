// Command bench measures troupe beside Apache Kafka, an earlier release and the machine's own limits, in one run.
//
// A row (rows.go) measures one or more workloads. In the published rows, every subject stays up and the subjects take
// turns in each round (rounds.go, deployment.go), because the machine's speed can change by a factor of two within
// minutes. Kafka is first warmed up until its rate stops rising (warmup.go). Throughput loads send pre-encoded batches
// over raw connections (wire.go), so that the figures are the broker's; the other loads use franz-go.
//
//	go run ./simulations/bench -rows produce,small -baseline OLDER -kafka DIR
//
// DIR holds Apache Kafka's jars. Without -kafka they are fetched with Maven, and `-kafka none` leaves Kafka out. With
// -out, the results are written after each row as a page and as JSON: that is docs/side-by-side. A page holds one run
// (publish.go). Targets and the earlier release are printed, and are not on the page. To render the stored run again:
//
//	go test ./simulations/bench -run PublishedPage -rewrite
//
// To profile, hold one subject at a fixed rate. The nodes serve /debug/pprof on ports 21302, 21305 and 21308:
//
//	go run ./simulations/bench -kafka none -rows realistic -subjects 'troupe disk' -hold -rounds 1 -seconds 30
//
// Only loopback is used, and only processes that this program started are ended.
package main

// Package admin administers troupe or any other Kafka cluster: topics, groups and their lag, offset resets,
// reassignment, transactions, users, ACLs, quotas and settings. It speaks the Kafka protocol through franz-go. The
// troupe commands are built on it, and its result types are what they print with -o json.
//
//	client, err := admin.Connect(ctx, admin.Config{Brokers: []string{"localhost:9092"}})
//	...
//	defer client.Close()
//	lags, err := client.Lag(ctx, nil)
//
// # Plan, then apply
//
// An operation that deletes or moves data is two calls, such as [Client.PlanTrim] and [Client.Trim]. The first changes
// nothing and returns what the second will do. A plan holds no lock: the cluster can change in between. Operations
// that a broker can validate take a dry flag instead.
//
// # Errors
//
// A result can come with an error: it is then the part that succeeded. problem.Explain gives any error a kind and a
// hint, and [Client.Explain] names the advertised address that could not be reached, if that was the cause.
//
// # Timeouts
//
// Operations that wait for replicas to move, or read all of them, apply [Config].Timeout to each step. Give the others
// a context with a deadline, for example from [Client.WithTimeout].
//
// The package never prints or prompts. Package diagnose has the health checks and explanations.
package admin

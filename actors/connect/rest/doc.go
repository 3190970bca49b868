// Package rest is the REST interface of a worker: the paths, answers and errors of Kafka Connect 4.4, so that what was made for Kafka Connect works here.
//
//	GET    /                                        who answers
//	GET    /health                                  whether the worker is ready
//	GET    /metrics                                 in Prometheus' form; Kafka Connect has none
//	GET    /connectors                              names; ?expand=info&expand=status has more
//	POST   /connectors                              {"name": …, "config": {…}, "initial_state": "RUNNING|PAUSED|STOPPED"}
//	GET    /connectors/NAME                         also DELETE
//	GET    /connectors/NAME/config                  PUT replaces it or makes the connector, PATCH changes some settings, and null takes one away
//	GET    /connectors/NAME/status
//	GET    /connectors/NAME/progress                what its tasks count, from the workers that have them; Kafka Connect has none
//	POST   /connectors/NAME/restart                 ?includeTasks=true&onlyFailed=true
//	PUT    /connectors/NAME/pause                   also resume and stop
//	GET    /connectors/NAME/tasks
//	GET    /connectors/NAME/tasks/N/status
//	POST   /connectors/NAME/tasks/N/restart
//	GET    /connectors/NAME/topics                  PUT /connectors/NAME/topics/reset forgets them
//	GET    /connectors/NAME/offsets                 PATCH and DELETE, of a stopped connector
//	POST   /connectors/NAME/verify/SINK             ?table=T&limit=100&wait=5m; streams VerifyLine; not in Kafka Connect
//	POST   /connectors/NAME/verify                  likewise, with the Iceberg tables of the brokers
//	GET    /connector-plugins                       ?connectorsOnly=false has converters and transforms too
//	GET    /connector-plugins/CLASS/config          settings, with explanations
//	PUT    /connector-plugins/CLASS/config/validate what is wrong with a configuration, setting by setting
//	GET    /admin/loggers                           and GET, PUT /admin/loggers/NAME {"level": "DEBUG"}; ?scope=cluster is for all workers
//
// Errors are {"error_code": 404, "message": "…"}. What only another worker can decide is passed on to it, once.
//
// # Secrets
//
// Settings of type PASSWORD, and others whose names say that they are secret, are shown as [hidden]. A configuration that comes back with that keeps what
// is there, so that one can read, change and write it. References such as ${env:PGPASSWORD} are shown as they are, never what they stand for.
//
// # Who is served
//
// With Options.Users those who log in by HTTP's basic authentication, on every path, as with Kafka's BasicAuthSecurityRestExtension; each of them may do everything. What is passed on to
// another worker takes the login along. Otherwise, unless Options.Admit says so, everybody who reaches the port. Never a page of another site in a browser.
// Failed logins of one network share a pace (Options.Failures); one that is far ahead of it is answered 429.
//
// # What is unlike Kafka Connect
//
// Requests that make no sense are answered 400 with a sentence, where Kafka Connect has 500 with an exception. simulations/compat/connect compares the answers.
package rest

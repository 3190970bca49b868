// Package secret keeps passwords out of the configurations of connectors: these have references, which become values when a task starts, and are never stored.
//
//	"connection.password": "${env:PGPASSWORD}"                             a variable of the worker's environment
//	"connection.password": "${file:/run/secrets/db.properties:password}"   a key of a properties file
//	"connection.password": "${directory:/run/secrets:db-password}"         a whole file, as Kubernetes mounts secrets
//
// They work as far as the settings of the worker allow it:
//
//	config.providers=env,file,directory
//	config.providers.env.param.allowlist.pattern=PG.*
//	config.providers.file.param.allowed.paths=/run/secrets
//	config.providers.directory.param.allowed.paths=/run/secrets
//
// Without allowlist.pattern every variable can be had, and without allowed.paths every file that the worker may read, by whoever can create connectors.
// A provider with another name has its class too, config.providers.NAME.class.
//
// What goes wrong: a reference to what is not there, or not allowed, is an error that names it, where Kafka Connect would take the reference itself for the
// value. A reference to an unknown provider is an error if it stands alone in a secret, or if it is a well-known one
// such as vault. Elsewhere it is no reference: passwords and other texts have ${a:b} too.
//
// ResolveSettings does the same for the settings of a broker or a client.
//
// Source: KIP-297, KIP-421, KIP-887, KIP-993; org.apache.kafka.common.config.provider.
package secret

package web

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

var sinkKeys = slices.Concat(
	connect.Classify(connect.KeyHarmless, "Transient errors are always retried.", `
		max.retries retry.backoff.ms kafka.retry.backoff.ms`),
	connect.Classify(connect.KeyUnsupported, "Set SSL_CERT_FILE or HTTPS_PROXY in the worker's environment.", `
		http.proxy.host http.proxy.port=-1 http.ssl.trust.all.certs=false http.ssl.truststore.*`),
	connect.Classify(connect.KeyUnsupported, "Use http.headers.authorization.", `oauth2.*`),
	connect.Classify(connect.KeyUnsupported, "Decimals are written as numbers.", `decimal.format=NUMERIC`),
)

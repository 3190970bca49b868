package container

import (
	"regexp"
	"strings"
)

var revocationOption = regexp.MustCompile(`-Dcom\.sun\.net\.ssl\.checkRevocation=["']?(\w*)`)

// revocation refuses to admit the clients whose certificates Kafka's JVM would reject as revoked.
func (t *translation) revocation() {
	options := revocationOption.FindAllStringSubmatch(t.javaOptions(), -1)
	if len(options) == 0 || !strings.EqualFold(options[len(options)-1][1], "true") {
		return
	}
	const what = "-Dcom.sun.net.ssl.checkRevocation is not supported: no CRL is fetched, and no OCSP is used"
	for key := range t.values {
		if strings.HasSuffix(key, "ssl.client.auth") && strings.HasPrefix(strings.ToLower(t.get(key)), "req") {
			t.fail(what, "remove the option, and append the CRLs to a PEM trust store")
			return
		}
	}
	t.warn("KAFKA_OPTS", what)
}

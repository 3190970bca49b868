package httpd

import (
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// Only what is known to hold no secret is shown: the process may be an application that embeds a broker.
var (
	publicWords = []string{"start", "dev", "--secure", "--open", "--verbose", "-v", "--quiet", "-q"}
	publicFlags = []string{
		"--config", "-c", "--log-level", "--join", "--bootstrap-expect", "--data", "--port", "--http-port", "--nodes",
		"--topics", "--set",
	}
)

// cmdline serves the command line as net/http/pprof does, separated by NUL bytes, with secrets redacted.
func cmdline(w http.ResponseWriter, _ *http.Request) {
	text(w, http.StatusOK, strings.Join(redactArgs(os.Args), "\x00"))
}

// redactArgs returns a copy of a command line without anything that may be a secret.
func redactArgs(args []string) []string {
	out := slices.Clone(args)
	for i := 1; i < len(args); i++ {
		flag, value, inline := strings.Cut(args[i], "=")
		switch {
		case slices.Contains(publicWords, args[i]):
		case !slices.Contains(publicFlags, flag):
			out[i] = protocol.Hidden
		case inline:
			out[i] = flag + "=" + redactValue(flag, value)
		case i+1 < len(args):
			i++
			out[i] = redactValue(flag, args[i])
		}
	}
	return out
}

func redactValue(flag, value string) string {
	prefix := ""
	if flag == "--set" {
		name, rest, ok := strings.Cut(value, "=")
		if !ok {
			return protocol.Hidden
		}
		prefix, value = name+"=", rest
		if k, known := config.BrokerKey(name); !known || k.Sensitive() {
			return prefix + protocol.Hidden
		}
	}
	if strings.ContainsAny(value, "@?=") { // credentials in a URL, or nested settings
		return prefix + protocol.Hidden
	}
	return prefix + value
}

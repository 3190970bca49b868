package cli

import (
	"strings"
	"testing"
)

func TestAMissingKeytabStopsTheStartOnlyIfGSSAPIIsEnabled(t *testing.T) {
	t.Setenv("TROUPE_LOG_DIRS", t.TempDir())
	t.Setenv("TROUPE_HTTP_LISTENER", "")
	t.Setenv("TROUPE_LISTENERS", "SASL_PLAINTEXT://127.0.0.1:0")
	t.Setenv("TROUPE_SASL_JAAS_CONFIG",
		`Krb5LoginModule required useKeyTab=true keyTab="`+t.TempDir()+`/none" principal="kafka/a@EXAMPLE";`)
	_, errs, code := home{}.run("start --set sasl.enabled.mechanisms=GSSAPI")
	if code == 0 || !strings.Contains(errs, "cannot read the keytab") || !strings.Contains(errs, "check the keyTab") {
		t.Errorf("exit %d: %s", code, errs)
	}
	s, _ := startServer(t, "start")
	s.waitFor(t, "GSSAPI is not offered")
	s.waitFor(t, `"ready"`)
}

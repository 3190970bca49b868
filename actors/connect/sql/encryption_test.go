package sql

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// What has the drivers of Java encrypt, or look at a certificate, has ours do so.
func TestURLsGetTheEncryptionThatTheyAskFor(t *testing.T) {
	for address, want := range map[string]string{
		"mysql://h/db":   "tls=preferred",
		"mariadb://h/db": "",
		"mysql://h/db?sslMode=DISABLED&useSSL=true":              "",
		"mysql://h/db?useSSL=false&verifyServerCertificate=true": "",
		"mysql://h/db?sslMode=PREFERRED":                         "tls=preferred",
		"mysql://h/db?sslMode=REQUIRED":                          "tls=skip-verify",
		"mysql://h/db?sslMode=VERIFY_IDENTITY":                   "tls=true",
		"mysql://h/db?useSSL=true":                               "tls=skip-verify",
		"mysql://h/db?useSSL=TRUE":                               "tls=skip-verify",
		"mysql://h/db?requireSSL=true":                           "tls=skip-verify",
		"mysql://h/db?useSSL=true&verifyServerCertificate=true":  "tls=true",
		"mysql://h/db?tls=true":                                  "tls=true",
		"mariadb://h/db?useSsl=true":                             "tls=true",
		"mariadb://h/db?useSsl=true&trustServerCertificate=true": "tls=skip-verify",
		"mariadb://h/db?sslMode=true":                            "tls=true",
		"mariadb://h/db?sslMode=1":                               "tls=true",
		"mariadb://h/db?sslMode=0":                               "",
		"mariadb://h/db?sslmode=verify-full":                     "tls=true",
		"mysql://h/db?useSSL=yes&verifyServerCertificate=yes":    "tls=true",
		"mysql://h/db?useSSL=no&verifyServerCertificate=true":    "",
		"postgresql://h/db?ssl=true":                             "sslmode=verify-full",
		"postgresql://h/db?ssl=TRUE":                             "sslmode=verify-full",
		"postgresql://h/db?ssl":                                  "sslmode=verify-full",
		"postgresql://h/db?ssl=false":                            "",
		"postgresql://h/db?ssl=true&sslmode=require":             "sslmode=require",
	} {
		u, _, err := parse("jdbc:" + address)
		if err != nil {
			t.Fatal(err)
		}
		if fromJDBC(u); u.RawQuery != want {
			t.Errorf("%s: %q, want %q", address, u.RawQuery, want)
		}
	}
	for _, address := range []string{"jdbc:mysql://h/db?sslMode=REQUIRE", "mysql://h/db?sslMode=REQUIRE", "mysql://h/db?ssl-mode=REQUIRE"} {
		if db, _, err := connection(connect.Config{"connection.url": address}); err == nil {
			db.Close()
			t.Errorf("%s: a mode that there is not is taken", address)
		}
	}
}

package secret

import "testing"

func TestPasswordsOfURLsAreMaskedAsParsersFindThem(t *testing.T) {
	for text, want := range map[string]string{
		"postgres://me:se@same@db/x":                                   "postgres://me:[hidden]@db/x",
		"postgres://me@server:sesame@db:5432/x":                        "postgres://me@server:[hidden]@db:5432/x",
		"https://a:one@h,https://b:two@i":                              "https://a:[hidden]@h,https://b:[hidden]@i",
		"postgres://me:sesame@${env:HOST}/x":                           "postgres://me:[hidden]@${env:HOST}/x",
		"postgres://db/x?sslpassword=sesame&a=b":                       "postgres://db/x?sslpassword=[hidden]&a=b",
		"jdbc:mysql://db/x?trustCertificateKeyStorePassword=abc":       "jdbc:mysql://db/x?trustCertificateKeyStorePassword=[hidden]",
		"postgres://${env:USER}:sesame@db/x":                           "postgres://${env:USER}:[hidden]@db/x",
		"postgres://${file:/run/db:user}:sesame@db/x":                  "postgres://${file:/run/db:user}:[hidden]@db/x",
		"postgres://me:sesame${env:REST}@db/x?password=${env:A}sesame": "postgres://me:[hidden]@db/x?password=[hidden]",
		"postgres://${env:USER}:${file:/run/db:password}@db/x":         "postgres://${env:USER}:${file:/run/db:password}@db/x",
		"postgres://${env:LOGIN}@db/x?password=${env:A}${env:B}":       "postgres://${env:LOGIN}@db/x?password=${env:A}${env:B}",
		"postgres://me:se${same@db:5432/${env:DB}":                     "postgres://me:[hidden]@db:5432/${env:DB}",
		"postgres://me@db:5432/a@b":                                    "postgres://me@db:5432/a@b",
	} {
		if got := Masked(text); got != want {
			t.Errorf("%s is shown as %s", text, got)
		}
	}
}

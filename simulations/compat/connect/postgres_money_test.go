package connect_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/connect/postgres"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// withLocales has servers that are started from now on know these, whether the system has them or only their sources.
func withLocales(t *testing.T, names ...string) {
	dir, err := os.MkdirTemp("", "locales-") // the server may be another user's, who cannot get into t.TempDir
	if err == nil {
		t.Cleanup(func() { os.RemoveAll(dir) })
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if out, err := exec.Command("localedef", "-i", name, "-f", "UTF-8", filepath.Join(dir, name+".UTF-8")).CombinedOutput(); err != nil {
			t.Skipf("no locale %s (apt-get install locales): %v %s", name, err, out)
		}
	}
	t.Setenv("LOCPATH", dir)
}

func TestMoneyHasTheDigitsOfItsDatabase(t *testing.T) {
	need.Postgres(t)
	withLocales(t, "ja_JP", "ar_KW")
	db, err := process.StartPostgres(testkit.Address(t), map[string]string{"wal_writer_delay": "5ms"})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Remove()
	for _, c := range []struct{ name, locale, setting, value, amount, want string }{
		{"yen", "ja_JP.UTF-8", "money.fraction.digits", "0", "-1234567", "-1234567"},
		{"yen_padded", "ja_JP.UTF-8", "money.fraction.digits", "2", "1234", "1234.00"},
		{"yen_text", "ja_JP.UTF-8", "decimal.handling.mode", "string", "5", "5"},
		{"dinar", "ar_KW.UTF-8", "money.fraction.digits", "2", "1.234", "1.234"},
		{"dinar_double", "ar_KW.UTF-8", "decimal.handling.mode", "double", "-0.005", "-0.005"},
		{"dinar_told", "C", "database.initial.statements", "SET lc_monetary = 'ar_KW.UTF-8'", "12.34", "1.234"},
		{"dollar_padded", "C", "money.fraction.digits", "4", "12.34", "12.3400"},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := func(statements ...string) {
				if err := db.Exec(statements...); err != nil {
					t.Fatal(err)
				}
			}
			insert := "INSERT INTO " + c.name + " VALUES (" + c.amount + ")"
			run("ALTER DATABASE postgres SET lc_monetary = '" + c.locale + "'")
			run("CREATE TABLE "+c.name+" (m money)", insert)
			config := changesOf(t, db, c.name)
			config["table.include.list"], config[c.setting] = "public."+c.name, c.value
			s := connecttest.StartSource(t, postgres.Plugin, config)
			read := s.Read(1)
			run(insert)
			for _, r := range append(read, s.Read(1)...) {
				event := r.Value.Value.(*connect.Struct)
				if got := connect.TextOf(event.Get("after").(*connect.Struct).Get("m")); got != c.want {
					t.Errorf("op %s: %s, want %s", event.Get("op"), got, c.want)
				}
			}
		})
	}
}

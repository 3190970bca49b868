package sql

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/bounded"
)

var connectionSettings = connect.Settings{
	{Name: "connection.url", Type: connect.Text, Required: true, Importance: connect.High, Group: "Database", Valid: validURL,
		Doc: "Database URL: postgres://host:5432/db, mysql://host:3306/db or sqlite:/path/to/file. JDBC URLs also work: jdbc:postgresql://host/db."},
	{Name: "connection.user", Type: connect.Text, Importance: connect.High, Group: "Database", Doc: "Database user, unless set in the URL."},
	{Name: "connection.password", Type: connect.Password, Importance: connect.High, Group: "Database", Doc: "The password of connection.user."},
}

// opened is how a database is opened that a URL names.
type opened struct {
	dialect *dialect
	open    func(*url.URL, *tls.Config) (*sql.DB, error)
}

var schemes = map[string]opened{
	"postgres": {postgres, openPostgres}, "postgresql": {postgres, openPostgres},
	"mysql": {mariadb, openMySQL}, "mariadb": {mariadb, openMySQL},
	"sqlite": {lite, openSQLite},
}

// silenceMax is when a server gives up a client that has begun a transaction and says nothing more, because its machine is gone: only then can another task
// take over.
const silenceMax = time.Minute

// connection opens the database of a connector. Nothing is sent to it yet.
func connection(config connect.Config) (*sql.DB, *dialect, error) { return connectionWith(config, nil) }

// connectionWith has MySQL use secure, unless that is nil.
func connectionWith(config connect.Config, secure *tls.Config) (*sql.DB, *dialect, error) {
	u, java, err := urlOf(config)
	if err != nil {
		return nil, nil, err
	}
	if user := config.Text("connection.user"); user != "" {
		u.User = url.UserPassword(user, config.Text("connection.password"))
	}
	if java {
		fromJDBC(u)
	}
	o := schemes[u.Scheme]
	db, err := o.open(u, secure)
	if err != nil {
		return nil, nil, fmt.Errorf("connection.url: %w", err)
	}
	db.SetConnMaxIdleTime(silenceMax / 2)
	return db, o.dialect, nil
}

func validURL(text string) error {
	_, _, err := parse(text)
	return err
}

// parse also tells whether the URL is one of JDBC.
func parse(text string) (u *url.URL, java bool, err error) {
	text, java = strings.CutPrefix(strings.TrimSpace(text), "jdbc:")
	if path, ok := strings.CutPrefix(text, "sqlite:"); ok { // a path as it is, in which nothing is escaped
		return &url.URL{Scheme: "sqlite", Path: strings.TrimPrefix(path, "//")}, false, nil
	}
	u, err = url.Parse(text)
	if err != nil {
		return nil, false, fmt.Errorf("is not a valid URL") // the reason would show the password
	}
	if _, ok := schemes[u.Scheme]; !ok {
		return nil, false, fmt.Errorf("has the scheme %q, but must use postgres, mysql or sqlite", u.Scheme)
	}
	return u, java, nil
}

// fromJDBC turns what the drivers of Java read behind the question mark into what ours do, and leaves out what only those know.
func fromJDBC(u *url.URL) {
	was, now := u.Query(), url.Values{}
	if user := was.Get("user"); user != "" && u.User == nil {
		u.User = url.UserPassword(user, was.Get("password"))
	}
	for java, name := range map[string]string{
		"sslmode": "sslmode", "sslrootcert": "sslrootcert", "sslcert": "sslcert", "sslkey": "sslkey", "options": "options", "currentSchema": "search_path",
		"ApplicationName": "application_name", "connectTimeout": "connect_timeout", "sslpassword": "sslpassword",
	} {
		if value := was.Get(java); value != "" && schemes[u.Scheme].dialect == postgres {
			now.Set(name, value)
		}
	}
	if schemes[u.Scheme].dialect != postgres {
		if mode := encryptionOfMySQL(u); mode != "" {
			now.Set("tls", mode)
		} else if u.Scheme == "mysql" && !mentionsTLS(u) {
			now.Set("tls", "preferred") // the default of Connector/J
		}
	} else if ssl := was.Get("ssl"); was.Has("ssl") && (ssl == "" || strings.EqualFold(ssl, "true")) && !now.Has("sslmode") {
		now.Set("sslmode", "verify-full")
	}
	if kind := serverTypes[was.Get("targetServerType")]; kind != "" {
		now.Set("target_session_attrs", kind)
	}
	u.RawQuery = now.Encode()
}

// encryptionOfMySQL is the driver's word for what a URL asks for in the words of any client; "" is none. The driver refuses a mode that nobody knows.
func encryptionOfMySQL(u *url.URL) string {
	asked, _ := url.ParseQuery(strings.ToLower(u.RawQuery))
	get := func(name string) string { // Connector/J also takes yes and no, MariaDB's 1 and 0
		return cmp.Or(map[string]string{"yes": "true", "1": "true", "no": "false", "0": "false"}[asked.Get(name)], asked.Get(name))
	}
	is := func(name string) bool { return get(name) == "true" }
	use := get("usessl")
	switch mode := cmp.Or(get("tls"), get("sslmode"), get("ssl-mode")); {
	case strings.HasPrefix(mode, "verify"):
		return "true"
	case mode == "required", mode == "trust":
		return "skip-verify"
	case mode == "disabled", mode == "disable", mode == "false", mode == "" && use == "false":
		return ""
	case mode != "":
		return mode
	case is("verifyservercertificate"), use == "true" && u.Scheme == "mariadb" && !is("trustservercertificate"):
		return "true"
	case use == "true", is("requiressl"):
		return "skip-verify"
	}
	return ""
}

// filesOf are those that pgx reads for a URL. It takes that apart as libpq does, to which a # or a ; means nothing: so u.Query may not have all of them.
func filesOf(u *url.URL) (paths []string) {
	plain := func(text string) string {
		text, _ = url.PathUnescape(strings.TrimSpace(text)) // or pgx refuses it
		return text
	}
	for _, parameter := range strings.FieldsFunc(u.String(), func(r rune) bool { return r == '?' || r == '&' }) {
		name, value, _ := strings.Cut(parameter, "=")
		name, value = plain(name), plain(value)
		if slices.Contains([]string{"sslcert", "sslkey", "passfile", "servicefile"}, name) || name == "sslrootcert" && value != "system" {
			paths = append(paths, value)
		}
	}
	return paths
}

func openPostgres(u *url.URL, _ *tls.Config) (*sql.DB, error) {
	if err := bounded.Check(filesOf(u)...); err != nil {
		return nil, err
	}
	config, err := pgx.ParseConfig(u.String())
	if err != nil {
		return nil, err
	}
	config.RuntimeParams["timezone"] = "UTC"
	config.RuntimeParams["datestyle"] = "ISO"
	config.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {} // or pgx keeps all that a server sends
	return openWithOrWithoutPooler(config), nil
}

func openMySQL(u *url.URL, secure *tls.Config) (*sql.DB, error) {
	c := mysql.NewConfig()
	c.Net, c.Addr, c.DBName, c.TLSConfig = "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "3306")), strings.TrimPrefix(u.Path, "/"), encryptionOfMySQL(u)
	c.User, c.TLS = u.User.Username(), secure
	c.Passwd, _ = u.User.Password()
	c.Logger = &mysql.NopLogger{}                       // its errors are answers as well
	c.InterpolateParams, c.ClientFoundRows = true, true // not ParseTime, which makes dates of zero dates
	c.MaxAllowedPacket = 0                              // what the server takes, so that a larger row is known before the server hangs up
	c.Params = map[string]string{"time_zone": "'+00:00'", "wait_timeout": strconv.Itoa(int(silenceMax.Seconds())),
		"sql_select_limit": "18446744073709551615",
		"sql_mode":         "CONCAT(@@sql_mode, ',STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO')"}
	if _, err := mysql.NewConnector(c); err != nil {
		return nil, err
	}
	return sql.OpenDB(checked{c}), nil
}

func openSQLite(u *url.URL, _ *tls.Config) (*sql.DB, error) {
	if u.Path == "" {
		return nil, fmt.Errorf("has no file path")
	}
	if _, err := bounded.Stat(u.Path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	dsn := url.URL{Scheme: "file", Opaque: u.EscapedPath(), RawQuery: "_txlock=immediate&_busy_timeout=10000"}
	return sql.Open("sqlite", dsn.String())
}

// answers finds out whether a database can be reached with these settings.
func answers(ctx context.Context, config connect.Config) map[string][]string {
	db, d, err := connection(config)
	if err == nil {
		defer db.Close()
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		err = db.PingContext(ctx)
	}
	if err == nil {
		return nil
	}
	name := "the database"
	if d != nil {
		name = d.name
	}
	return map[string][]string{"connection.url": {fmt.Sprintf("%s does not respond: %v", name, err)}}
}

// add puts the errors of b beside those of a.
func add(a, b map[string][]string) map[string][]string {
	for name, errs := range b {
		if a == nil {
			a = map[string][]string{}
		}
		a[name] = slices.Concat(a[name], errs)
	}
	return a
}

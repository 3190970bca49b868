package sql

import (
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
)

// urlOf parses connection.url. A JDBC URL also gets the driver properties that are given as connection.NAME.
func urlOf(config connect.Config) (u *url.URL, java bool, err error) {
	if u, java, err = parse(config.Text("connection.url")); err != nil || !java {
		return u, java, err
	}
	for name, value := range driverProperties(config) {
		if !u.Query().Has(name) {
			u.RawQuery = strings.TrimPrefix(u.RawQuery+"&"+url.Values{name: {value}}.Encode(), "&")
		}
	}
	return u, java, nil
}

func driverProperties(config connect.Config) connect.Config {
	properties := connect.Config{}
	others := slices.DeleteFunc(slices.Clone(connectionKeys), func(k connect.Key) bool {
		return k.Name == "connection.*"
	})
	for _, f := range others.Review(connectionSettings, config) {
		if name, ok := strings.CutPrefix(f.Key, "connection."); ok && name != "username" {
			properties[name] = config[f.Key]
		}
	}
	return properties
}

// reviewURL finds the parameters of connection.url that are not honoured.
func reviewURL(config connect.Config) (found []connect.Finding) {
	u, java, err := urlOf(config)
	if err != nil {
		return nil // validURL reports it
	}
	parameters := connect.Config{}
	for name := range u.Query() {
		parameters[name] = u.Query().Get(name)
	}
	if !java {
		found = connect.Keys{}.Review(nil, driverProperties(config))
	}
	switch d := schemes[u.Scheme].dialect; {
	case d == mariadb:
		found = append(found, MySQLURLKeys.Review(nil, parameters)...)
	case d == postgres && java: // pgx and the server check those of a native URL
		found = PostgresURLKeys.Review(nil, parameters)
	case d == lite && strings.Contains(u.Path, "?"):
		found = append(found, connect.Finding{Message: "after ? is not supported for SQLite.", Refused: true})
	}
	for i, f := range found {
		found[i].Key, found[i].Message = "connection.url", "The connection parameter "+f.Message
	}
	return found
}

// zeroDatesAreNull reads zeroDateTimeBehavior. MariaDB's driver always makes them null.
func zeroDatesAreNull(config connect.Config) bool {
	u, java, err := urlOf(config)
	return err == nil &&
		(java && u.Scheme == "mariadb" ||
			strings.HasSuffix(strings.ToLower(u.Query().Get("zeroDateTimeBehavior")), "null"))
}

// mentionsTLS reports whether a URL of MySQL chooses whether to encrypt.
func mentionsTLS(u *url.URL) bool {
	asked, _ := url.ParseQuery(strings.ToLower(u.RawQuery))
	return slices.ContainsFunc([]string{"tls", "sslmode", "ssl-mode", "usessl"}, asked.Has)
}

// serverTypes are libpq's names for the values of pgJDBC's targetServerType.
var serverTypes = map[string]string{
	"primary": "read-write", "master": "read-write", "secondary": "standby", "slave": "standby",
	"preferSecondary": "prefer-standby", "preferSlave": "prefer-standby",
}

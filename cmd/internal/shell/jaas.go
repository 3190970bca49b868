package shell

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/kerberos"
)

var oauthOption = regexp.MustCompile(`^(clientId|clientSecret|scope|extension_.+|ssl\..+)$`)

// login is what a sasl.jaas.config says.
type login struct {
	module   string // class name without its package
	User     string
	secret   string
	token    bool              // User and secret are the ID and HMAC of a delegation token
	oauth    map[string]string // the options of an OAuthBearerLoginModule
	kerberos *kerberos.Login
}

// ParseJaas reads the login module of a client. Unsupported modules and options are errors.
func ParseJaas(text string) (login, error) {
	j, err := config.ParseJaas(text)
	if err != nil {
		return login{}, err
	}
	if j.Module == oauthModule {
		for _, key := range slices.Sorted(maps.Keys(j.Options)) {
			if !oauthOption.MatchString(key) {
				return login{}, fmt.Errorf("its option %s is not supported", key)
			}
		}
		return login{module: j.Module, oauth: j.Options}, nil
	}
	if j.Module == config.KerberosModule {
		l, err := kerberos.ParseLogin(j.Options)
		return login{module: j.Module, kerberos: &l}, err
	}
	if j.Module != "PlainLoginModule" && j.Module != "ScramLoginModule" {
		return login{}, fmt.Errorf("%s is not supported: use PlainLoginModule, ScramLoginModule, %s or %s",
			j.Module, oauthModule, config.KerberosModule)
	}
	for _, key := range slices.Sorted(maps.Keys(j.Options)) {
		if key != "username" && key != "password" && (key != "tokenauth" || j.Module != "ScramLoginModule") {
			return login{}, fmt.Errorf("its option %s is not supported", key)
		}
	}
	if j.Options["username"] == "" {
		return login{}, errors.New("it has no username")
	}
	return login{
		module: j.Module, User: j.Options["username"], secret: j.Options["password"],
		token: strings.EqualFold(j.Options["tokenauth"], "true"),
	}, nil
}

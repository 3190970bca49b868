package shell

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/kerberos"
	"github.com/troupe-broker/troupe/cmd/internal/service/mskiam"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

var oauthOption = regexp.MustCompile(`^(clientId|clientSecret|scope|extension_.+|ssl\..+|aws.+)$`)

// login is what a sasl.jaas.config says.
type login struct {
	module   string // class name without its package
	User     string
	secret   string
	token    bool              // User and secret are the ID and HMAC of a delegation token
	oauth    map[string]string // the options of an OAuthBearerLoginModule
	iam      map[string]string // the options of an IAMLoginModule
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
	if j.Module == iamModule {
		return login{module: j.Module, iam: j.Options}, nil
	}
	if j.Module == config.KerberosModule {
		l, err := kerberos.ParseLogin(j.Options)
		return login{module: j.Module, kerberos: &l}, err
	}
	if j.Module != "PlainLoginModule" && j.Module != "ScramLoginModule" {
		return login{}, fmt.Errorf("%s is not supported: use PlainLoginModule, ScramLoginModule, %s, %s or %s",
			j.Module, oauthModule, config.KerberosModule, iamModule)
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

const (
	iamModule        = "IAMLoginModule"
	iamHandler       = "software.amazon.msk.auth.iam.IAMClientCallbackHandler"
	iamBearerHandler = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
)

// iamSettings say which of the classes of MSK's Java library the properties name.
type iamSettings struct {
	module  map[string]string // the options of an IAMLoginModule; nil without one
	handler bool              // iamBearerHandler
}

func toHandler(classes ...string) func(*Settler, string) error {
	return func(s *Settler, v string) error {
		if strings.EqualFold(v, iamBearerHandler) {
			s.App.SASL.iam.handler = true
		}
		return only(classes...)(s, v)
	}
}

func (s *SaslFlags) usesIAM() bool {
	awsOption := slices.ContainsFunc(slices.Collect(maps.Keys(s.oauth.jaas)), func(key string) bool {
		return strings.HasPrefix(key, "aws")
	})
	return strings.EqualFold(s.Name, mskiam.Mechanism) || s.iam.module != nil || s.iam.handler || awsOption
}

func (s *SaslFlags) iamMechanism() (sasl.Mechanism, error) {
	name := strings.ToUpper(s.Name)
	switch {
	case name != mskiam.Mechanism && (!s.bearer() || !s.iam.handler):
		return nil, problem.Usage("", "IAM needs sasl.mechanism=%s, or OAUTHBEARER with "+
			"sasl.login.callback.handler.class=%s", mskiam.Mechanism, iamBearerHandler)
	case s.User != "" || s.oauth.url != nil || len(s.oauth.properties) > 0:
		return nil, problem.Usage("remove them", "IAM takes no user and no sasl.oauthbearer settings")
	}
	given := s.iam.module
	if given == nil {
		given = s.oauth.jaas
	}
	options, err := mskiam.ParseOptions(given)
	if err != nil {
		return nil, problem.Usage("", "sasl.jaas.config: %v", err)
	}
	for _, key := range options.Ignored {
		s.oauth.warner.warn([]string{"sasl.jaas.config: ignoring " + key + ", which has no effect here"})
	}
	return mskiam.New(name, options), nil
}

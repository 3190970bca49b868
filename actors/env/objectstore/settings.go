package objectstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/awsauth"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// settings are those of one store, with their defaults from the environment.
type settings struct{ connection.Values }

func settingsOf(c Config) settings {
	s := settings{c.Settings()}
	switch connection.Cloud(c.URL) {
	case connection.S3:
		s.fallBack(connection.Region, "AWS_REGION", "AWS_DEFAULT_REGION")
		s.fallBack(connection.Endpoint, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")
		if _, err := os.Stat(os.Getenv("AWS_CA_BUNDLE")); err == nil {
			s.fallBack(connection.CAFile, "AWS_CA_BUNDLE")
		}
	case connection.Azure:
		s.fallBack(connection.AzureAccount, "AZURE_STORAGE_ACCOUNT")
		if owner := os.Getenv("AZURE_STORAGE_ACCOUNT"); owner == "" || owner == s.get(connection.AzureAccount) {
			s.fallBackSecret(connection.AzureKey, "AZURE_STORAGE_KEY")
			s.fallBackSecret(connection.AzureSAS, "AZURE_STORAGE_SAS_TOKEN")
		}
	case connection.Google:
		s.fallBackSecret(connection.GoogleToken, "GOOGLE_OAUTH_ACCESS_TOKEN")
		s.fallBackSecret(connection.GoogleFile, "GOOGLE_APPLICATION_CREDENTIALS")
	}
	return s
}

// fallBack gives an empty setting the value of the first variable that is set.
func (s settings) fallBack(name string, variables ...string) {
	for _, variable := range variables {
		if text := os.Getenv(variable); s.get(name) == "" && text != "" {
			if key := s.Values[name].Key; key != "" {
				variable += " (the default of " + key + ")"
			}
			s.Values[name] = connection.Value{Key: variable, Text: text}
		}
	}
}

func (s settings) fallBackSecret(name, variable string) {
	if s.Keys(connection.Credentials) == nil {
		s.fallBack(name, variable)
	}
}

func (s settings) get(name string) string { return s.Values[name].Text }

func (s settings) key(name string) string { return cmp.Or(s.Values[name].Key, "the store's "+name) }

func (s settings) invalid(name, format string, args ...any) error {
	return fmt.Errorf("%s: %s", s.key(name), fmt.Sprintf(format, args...))
}

func (s settings) aws() awsauth.Credentials {
	return awsauth.Credentials{
		AccessKeyID: s.get(connection.AccessKeyID), SecretAccessKey: s.get(connection.SecretAccessKey),
		SessionToken: s.get(connection.SessionToken), Profile: s.get(connection.Profile),
		RoleARN: s.get(connection.RoleARN), ExternalID: s.get(connection.ExternalID),
		STSEndpoint: s.get(connection.STSEndpoint),
	}
}

// advise adds the settings that may have caused the error of a request.
func (s settings) advise(err error) error {
	if err == nil {
		return nil
	}
	failure := cloudhttp.Details(err)
	keys := s.offered(failure.Check...)
	if failure.BadCredentials || errors.Is(err, fs.ErrPermission) {
		keys = append(keys, s.credentialSource())
	}
	if keys == nil {
		return err
	}
	return fmt.Errorf("%w; check %s", err, strings.Join(slices.Compact(keys), ", "))
}

func (s settings) credentialSource() string {
	if keys := s.Keys(connection.Credentials); keys != nil {
		return strings.Join(keys, ", ")
	}
	source := "the identity of this machine or its environment"
	if keys := s.offered(connection.AccessKeyID, connection.AzureKey, connection.GoogleFile); keys != nil {
		source += ", or set " + keys[0]
	}
	return source
}

// offered returns the keys of those settings that exist for this store.
func (s settings) offered(names ...string) (keys []string) {
	for _, name := range names {
		if key := s.Values[name].Key; key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

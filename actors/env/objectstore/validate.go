package objectstore

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

// check validates the settings for the URL of a cloud.
func (s settings) check(u *url.URL) error {
	specific := s.checkS3
	switch u.Scheme {
	case connection.Azure:
		specific = s.checkAzure
	case connection.Google:
		specific = s.checkGoogle
	}
	return cmp.Or(specific(u.Host), s.checkEndpoint(connection.Endpoint, u.Scheme == connection.Azure), s.checkPairs())
}

func matches(pattern, text string) bool {
	return regexp.MustCompile(`^(` + pattern + `)$`).MatchString(text)
}

// expect accepts a setting that is empty or matches a pattern.
func (s settings) expect(name, pattern, description string) error {
	if text := s.get(name); text != "" && !matches(pattern, text) {
		return s.invalid(name, "expected %s", description)
	}
	return nil
}

func (s settings) checkS3(bucket string) error {
	switch class := s.get(connection.StorageClass); {
	case s3utils.CheckValidBucketName(bucket) != nil || strings.Contains(bucket, ":"):
		return s.invalid(connection.URL, "invalid bucket name: expected s3://bucket/prefix, with the server in %s",
			s.key(connection.Endpoint))
	case s3client.Offline(class):
		return s.invalid(connection.StorageClass, "%s is offline, so its objects cannot be read: use GLACIER_IR", class)
	case s.get(connection.SSE) == "AES256" && s.get(connection.KMSKey) != "":
		return s.invalid(connection.SSE, "AES256 contradicts %s: use aws:kms", s.key(connection.KMSKey))
	}
	return cmp.Or(
		s.expect(connection.Region, `[\w.-]+`, "a name such as eu-central-1"),
		s.expect(connection.RoleARN, `arn:.*`, "arn:aws:iam::ACCOUNT:role/NAME"),
		s.expect(connection.SSE, `AES256|aws:kms|aws:kms:dsse`, "AES256, aws:kms or aws:kms:dsse"),
		s.expect(connection.KMSKey, `[!-~]+`, "the ID, ARN or alias of a KMS key"),
		s.expect(connection.StorageClass, `[A-Z0-9_-]+`, "a name in capitals, such as STANDARD_IA"),
		s.checkEndpoint(connection.STSEndpoint, false),
	)
}

func (s settings) checkAzure(container string) error {
	switch {
	case !matches(`[a-z0-9][a-z0-9-]{1,61}[a-z0-9]`, container):
		return s.invalid(connection.URL, "invalid container name: expected azblob://container/prefix, with the "+
			"account in %s", s.key(connection.AzureAccount))
	case s.get(connection.AzureAccount) == "":
		return fmt.Errorf("azblob:// requires the storage account in %s",
			cmp.Or(s.Values[connection.AzureAccount].Key, "AZURE_STORAGE_ACCOUNT"))
	}
	return cmp.Or(
		s.expect(connection.AzureAccount, `[a-z0-9]{3,24}`, "3 to 24 lower-case letters and digits"),
		s.expect(connection.KMSKey, `[A-Za-z0-9-]{3,63}`, "the name of an encryption scope"),
		s.expect(connection.StorageClass, `Hot|Cool|Cold`, "Hot, Cool or Cold; Archive is offline and cannot be read"),
		s.checkCleartext(connection.AzureKey, "AZURE_STORAGE_KEY"),
	)
}

func (s settings) checkGoogle(bucket string) error {
	if !matches(`[a-z0-9][a-z0-9._-]+[a-z0-9]`, bucket) {
		return s.invalid(connection.URL, "invalid bucket name: expected gs://bucket/prefix")
	}
	return cmp.Or(
		s.expect(connection.KMSKey, `projects/.+/cryptoKeys/[^/]+`, "projects/P/locations/L/keyRings/R/cryptoKeys/K"),
		s.expect(connection.StorageClass, `STANDARD|NEARLINE|COLDLINE|ARCHIVE`,
			"STANDARD, NEARLINE, COLDLINE or ARCHIVE"),
		s.expect(connection.GoogleFile, `[^{].*`, "the path of a file, not its content"),
		s.checkCleartext(connection.GoogleToken, "GOOGLE_OAUTH_ACCESS_TOKEN"),
	)
}

// checkCleartext keeps the bearer token of the machine's identity off connections without TLS.
func (s settings) checkCleartext(alternative, variable string) error {
	if !matches(`(?i)http:.*`, s.get(connection.Endpoint)) || s.Keys(connection.Credentials) != nil {
		return nil
	}
	return s.invalid(connection.Endpoint, "the token of this machine's identity is only sent to https://; for an "+
		"emulator, set %s", cmp.Or(s.Values[alternative].Key, variable))
}

// checkEndpoint allows a path for Azure, whose emulator has the account there.
func (s settings) checkEndpoint(name string, allowPath bool) error {
	address := s.get(name)
	if address == "" {
		return nil
	}
	if u, err := url.Parse(address); err == nil && allowPath {
		u.Path = ""
		address = u.String()
	}
	u, err := s3client.ParseEndpoint(address)
	if err != nil {
		return s.invalid(name, "%v", err)
	}
	if u.User != nil || u.RawQuery != "" {
		return fmt.Errorf("%s must not contain credentials or a query", s.key(name))
	}
	return nil
}

// checkPairs refuses credentials that are incomplete, or of which some would be ignored.
func (s settings) checkPairs() error {
	for _, rule := range []struct{ name, needs string }{
		{connection.AccessKeyID, connection.SecretAccessKey},
		{connection.SecretAccessKey, connection.AccessKeyID},
		{connection.SessionToken, connection.AccessKeyID},
		{connection.ExternalID, connection.RoleARN},
		{connection.AzureClientSecret, connection.AzureTenantID},
		{connection.AzureTenantID, connection.AzureClientID},
	} {
		if s.get(rule.name) != "" && s.get(rule.needs) == "" {
			return fmt.Errorf("%s requires %s", s.key(rule.name), s.key(rule.needs))
		}
	}
	identities := slices.DeleteFunc([]string{
		connection.AccessKeyID, connection.Profile, connection.AzureKey, connection.AzureSAS, connection.AzureClientID,
		connection.GoogleFile, connection.GoogleJSON, connection.GoogleToken,
	}, func(name string) bool { return s.get(name) == "" })
	if len(identities) > 1 {
		return fmt.Errorf("%s contradicts %s: remove one of them", s.key(identities[0]), s.key(identities[1]))
	}
	return nil
}

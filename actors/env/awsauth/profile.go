package awsauth

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// Region returns that of the environment, or else of the profile, which it reads. It may be empty.
func (c Credentials) Region() string {
	region := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
	keysInEnvironment := os.Getenv("AWS_ACCESS_KEY_ID") != "" && c.selectedProfile() == ""
	if region != "" || c.AccessKeyID != "" || keysInEnvironment {
		return region
	}
	profile, _ := loadProfile(c.profileName()) // Provider.Keys reports the error
	return profile.Region
}

func (c Credentials) selectedProfile() string { return cmp.Or(c.Profile, os.Getenv("AWS_PROFILE")) }

func (c Credentials) profileName() string { return cmp.Or(c.selectedProfile(), "default") }

func configFile() string {
	return cmp.Or(os.Getenv("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename())
}

func credentialsFile() string {
	return cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename())
}

func loadProfile(name string) (config.SharedConfig, error) {
	return config.LoadSharedConfigProfile(context.Background(), name, func(o *config.LoadSharedConfigOptions) {
		o.ConfigFiles = []string{configFile()}
		o.CredentialsFiles = []string{credentialsFile()}
	})
}

// quotedInput matches the errors that end in a line of a file or in the output of a process, which may hold a key.
var quotedInput = regexp.MustCompile(
	`(?s)(delimiter not found|unclosed section|empty key name|closing key quote|parse failed of process output).*`)

// fromProfile returns the keys of the profile. final says that no other source may be tried after a failure, because
// it would be another principal than the one that the operator has chosen.
func (s *credentialSource) fromProfile(ctx context.Context) (
	keys credentials.Value, failure *cloudhttp.Error, final bool,
) {
	name, selected := s.config.profileName(), s.config.selectedProfile() != ""
	source := "AWS profile " + name
	profile, err := loadProfile(name)
	_, absent := err.(config.SharedConfigProfileNotExistError) // wrapped, it is about a source_profile
	role := profile.RoleARN != "" || err != nil && !absent && mentionsRole()
	switch {
	case role && !selected && os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return keys, cloudhttp.Permanent(nil, "%s: web identity takes precedence", source), false
	case role || needsSDK(profile):
		keys, failure = s.fromSDK(ctx, source, profile)
	default:
		keys, failure = s.retrieve(ctx, source, &credentials.FileAWSCredentials{Profile: name})
	}
	if failure == nil {
		return keys, nil, true
	}
	failure.Text = quotedInput.ReplaceAllString(failure.Text, "$1")
	return keys, failure, role || selected && failure.Code != noKeys
}

// mentionsRole reports whether a profile that AWS's library refuses may have a role, which minio-go would ignore.
func mentionsRole() bool {
	return slices.ContainsFunc([]string{configFile(), credentialsFile()}, func(file string) bool {
		content, _ := os.ReadFile(file)
		return bytes.Contains(content, []byte("role_arn"))
	})
}

// needsSDK is false for a profile without a role that minio-go reads better: that tolerates errors in other profiles,
// takes a missing sso_region from the cached token, and runs a process in an image without a shell.
func needsSDK(p config.SharedConfig) bool {
	if p.Credentials.HasKeys() {
		return false
	}
	_, noShell := exec.LookPath("sh")
	signIn := p.SSOSession != nil || p.SSORegion != "" || p.LoginSession != ""
	return signIn || p.CredentialProcess != "" && noShell == nil
}

// fromSDK resolves roles, processes and SSO with AWS's library. It loads the files each time, since they may change.
func (s *credentialSource) fromSDK(ctx context.Context, source string, p config.SharedConfig) (
	credentials.Value, *cloudhttp.Error,
) {
	exchange := &cloudhttp.Exchange{Next: s.pool}
	options := []func(*config.LoadOptions) error{
		config.WithSharedConfigProfile(s.config.profileName()),
		config.WithSharedConfigFiles([]string{configFile()}),
		config.WithSharedCredentialsFiles([]string{credentialsFile()}),
		config.WithDefaultRegion(cmp.Or(s.region, DefaultRegion)),
		config.WithRetryMaxAttempts(1),
		config.WithServiceOptions(func(_ string, options any) {
			if o, ok := options.(*sts.Options); ok && s.config.STSEndpoint != "" {
				o.BaseEndpoint = &s.config.STSEndpoint
			}
		}),
	}
	if p.CustomCABundle+os.Getenv("AWS_CA_BUNDLE") == "" { // the library adds a bundle only to its own client
		options = append(options, config.WithHTTPClient(exchange.Client()))
	}
	if p.CredentialProcess != "" { // it may wait for its user, and the library ends it after a minute
		ctx = context.WithoutCancel(ctx)
	}
	if command := requote(p.CredentialProcess); command != p.CredentialProcess && p.RoleARN == "" {
		options = append(options, config.WithCredentialsProvider(processcreds.NewProvider(command)))
	}
	var keys aws.Credentials
	loaded, err := config.LoadDefaultConfig(ctx, options...)
	if err == nil {
		keys, err = loaded.Credentials.Retrieve(ctx)
	}
	if err != nil {
		reason := err.Error()
		if p.SSOAccountID != "" {
			reason += " (run: aws sso login --profile " + p.Profile + ")"
		}
		transient := ctx.Err() != nil || retry.NewStandard().IsErrorRetryable(err)
		return credentials.Value{}, exchange.Failure(source, reason, transient)
	}
	return credentials.Value{
		AccessKeyID: keys.AccessKeyID, SecretAccessKey: keys.SecretAccessKey, SessionToken: keys.SessionToken,
		Expiration: keys.Expires, SignerType: credentials.SignatureV4,
	}, nil
}

// requote restores the quotes that AWS's library strips from a command that both begins and ends with one.
func requote(command string) string {
	program, _, _ := strings.Cut(command, `"`)
	if _, err := exec.LookPath(program); err == nil {
		return `"` + command + `"`
	}
	return command
}

package mskiam

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/troupe-broker/troupe/actors/env/awsauth"
)

const regionPattern = `[a-z]{2,4}(?:-[a-z]+)+-\d+`

var regionName = regexp.MustCompile(`^` + regionPattern + `$`)

// Options are those of a login module. The zero value uses the default credential chain.
type Options struct {
	credentials awsauth.Credentials
	stsRegion   string
	// Ignored names the options that only tune the Java library.
	Ignored []string
}

// ParseOptions refuses what it cannot honour. Its errors contain no value. Source: MSKCredentialProvider.
func ParseOptions(given map[string]string) (o Options, _ error) {
	c := &o.credentials
	c.RoleSessionName = "aws-msk-iam-auth" // policies may depend on the Java library's default
	ofRole := map[string]*string{
		"awsRoleArn": &c.RoleARN, "awsRoleSessionName": &c.RoleSessionName, "awsRoleExternalId": &c.ExternalID,
		"awsRoleAccessKeyId": &c.AccessKeyID, "awsRoleSecretAccessKey": &c.SecretAccessKey,
		"awsRoleSessionToken": &c.SessionToken,
	}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		switch value := given[key]; {
		case ofRole[key] != nil && given["awsRoleArn"] == "":
			return o, fmt.Errorf("its option %s needs a role in awsRoleArn", key)
		case ofRole[key] != nil:
			*ofRole[key] = value
		case key == "awsProfileName":
			c.Profile = value
		case key == "awsStsRegion" && value == "aws-global":
			o.Ignored = append(o.Ignored, key)
		case key == "awsStsRegion" && !regionName.MatchString(value): // it becomes part of a URL
			return o, errors.New("its option awsStsRegion is not a region such as eu-west-1")
		case key == "awsStsRegion":
			o.stsRegion = value
		case key == "awsShouldUseFips" && value == "true":
			return o, errors.New("its option awsShouldUseFips is not supported: set AWS_ENDPOINT_URL_STS instead")
		case key == "awsAddDefaultProviders" && value != "true" && given["awsRoleArn"]+given["awsProfileName"] == "":
			return o, errors.New("awsAddDefaultProviders=false needs awsProfileName or awsRoleArn")
		case slices.Contains(tuning, key):
			o.Ignored = append(o.Ignored, key)
		default:
			return o, fmt.Errorf("its option %s is not supported", key)
		}
	}
	if c.AccessKeyID+c.SecretAccessKey+c.SessionToken != "" && (c.AccessKeyID == "" || c.SecretAccessKey == "") {
		return o, errors.New("it needs both awsRoleAccessKeyId and awsRoleSecretAccessKey")
	}
	return o, nil
}

var tuning = []string{
	"awsAddDefaultProviders", "awsDebugCreds", "awsMaxBackOffTimeMs", "awsMaxRetries", "awsShouldUseFips",
}

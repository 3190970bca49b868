// Package connection defines the settings that reach an object store, and how one family of them inherits from
// another. Broker settings and flags are generated from its table. It does no I/O.
package connection

import (
	"strings"
)

// The URL schemes of the clouds.
const (
	S3     = "s3"
	Azure  = "azblob"
	Google = "gs"
)

// URLForms lists the URLs of stores, for help and errors.
const URLForms = "s3://bucket/prefix, azblob://container/prefix, gs://bucket/prefix or file:///dir"

// Cloud returns the scheme of a URL if it is that of a cloud, and otherwise nothing.
func Cloud(url string) string {
	scheme, _, _ := strings.Cut(strings.ToLower(url), "://")
	if scheme == S3 || scheme == Azure || scheme == Google {
		return scheme
	}
	return ""
}

// The names of the settings, without the prefix of a family. URL is not in Settings.
const (
	URL               = "url"
	Endpoint          = "endpoint"
	CAFile            = "ca.file"
	Region            = "region"
	STSEndpoint       = "sts.endpoint"
	AzureAccount      = "azure.account"
	AccessKeyID       = "access.key.id"
	SecretAccessKey   = "secret.access.key"
	SessionToken      = "session.token"
	Profile           = "aws.profile"
	RoleARN           = "role.arn"
	ExternalID        = "role.external.id"
	AzureKey          = "azure.account.key"
	AzureSAS          = "azure.sas.token"
	AzureClientID     = "azure.client.id"
	AzureTenantID     = "azure.tenant.id"
	AzureClientSecret = "azure.client.secret"
	GoogleFile        = "gcs.credentials.file"
	GoogleJSON        = "gcs.credentials.json"
	GoogleToken       = "gcs.access.token"
	SSE               = "sse.algorithm"
	KMSKey            = "sse.kms.key.id"
	StorageClass      = "storage.class"
)

// Group is what a setting is about.
type Group string

// The groups. Credentials and Encryption are each inherited entirely or not at all.
const (
	Server      Group = "server"
	Credentials Group = "credentials"
	Encryption  Group = "encryption"
	Placement   Group = "placement"
)

// Setting describes one member of every family.
type Setting struct {
	Name   string
	Scheme string // the only one to which it applies; empty for all clouds
	Group  Group
	Secret bool
	Doc    string
}

// Settings lists them all.
var Settings = []Setting{
	{Name: Endpoint, Group: Server,
		Doc: "URL of the storage service, if it is not the public one of AWS, Azure or Google Cloud."},
	{Name: CAFile, Group: Server,
		Doc: "PEM file with certificate authorities that are trusted beside those of the system."},
	{Name: Region, Scheme: S3, Group: Server, Doc: "Region of the S3 bucket."},
	{Name: STSEndpoint, Scheme: S3, Group: Server,
		Doc: "URL of the security token service (STS) to use instead of that of AWS."},
	{Name: AzureAccount, Scheme: Azure, Group: Server, Doc: "Name of the Azure storage account."},
	{Name: AccessKeyID, Scheme: S3, Group: Credentials, Doc: "Access key ID for S3."},
	{Name: SecretAccessKey, Scheme: S3, Group: Credentials, Secret: true,
		Doc: "Secret access key that belongs to the access key ID."},
	{Name: SessionToken, Scheme: S3, Group: Credentials, Secret: true,
		Doc: "Session token, if the access key is temporary."},
	{Name: Profile, Scheme: S3, Group: Credentials, Doc: "Profile in the AWS config and credentials files."},
	{Name: RoleARN, Scheme: S3, Group: Credentials, Doc: "ARN of an IAM role to assume."},
	{Name: ExternalID, Scheme: S3, Group: Credentials, Doc: "External ID that the IAM role requires."},
	{Name: AzureKey, Scheme: Azure, Group: Credentials, Secret: true,
		Doc: "Access key of the Azure storage account."},
	{Name: AzureSAS, Scheme: Azure, Group: Credentials, Secret: true,
		Doc: "Shared access signature (SAS) for the Azure container."},
	{Name: AzureClientID, Scheme: Azure, Group: Credentials,
		Doc: "Client ID of an Azure workload identity, managed identity or service principal."},
	{Name: AzureTenantID, Scheme: Azure, Group: Credentials, Doc: "Microsoft Entra tenant of the client ID."},
	{Name: AzureClientSecret, Scheme: Azure, Group: Credentials, Secret: true,
		Doc: "Client secret of the Azure service principal."},
	{Name: GoogleFile, Scheme: Google, Group: Credentials,
		Doc: "JSON file with a Google service account key or a workload identity federation configuration."},
	{Name: GoogleJSON, Scheme: Google, Group: Credentials, Secret: true,
		Doc: "Content of a Google credentials file."},
	{Name: GoogleToken, Scheme: Google, Group: Credentials, Secret: true,
		Doc: "OAuth 2.0 access token for Google Cloud Storage or an emulator, which is never refreshed."},
	{Name: SSE, Scheme: S3, Group: Encryption,
		Doc: "Server-side encryption that uploads to S3 request: AES256, aws:kms or aws:kms:dsse."},
	{Name: KMSKey, Group: Encryption,
		Doc: "AWS KMS key, Google Cloud KMS key or Azure encryption scope of new objects."},
	{Name: StorageClass, Group: Placement,
		Doc: "Storage class or Azure access tier of new objects; offline classes are refused."},
}

package blobclient

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

const azureScope = "https://storage.azure.com/.default"

func (a *azure) static() bool { return len(a.key) > 0 || len(a.sas) > 0 }

func (a *azure) token(ctx context.Context, client *http.Client) (string, time.Time, error) {
	if a.static() {
		return "", time.Time{}, nil
	}
	identity, err := a.identity(azcore.ClientOptions{Transport: client, Retry: policy.RetryOptions{MaxRetries: -1}})
	if err != nil {
		return "", time.Time{}, err
	}
	token, err := identity.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{azureScope}})
	return token.Token, token.ExpiresOn, err
}

// identity disables instance discovery, which validates AZURE_AUTHORITY_HOST at a host that a private network lacks.
func (a *azure) identity(options azcore.ClientOptions) (azcore.TokenCredential, error) {
	id, tenant := a.get(connection.AzureClientID), a.get(connection.AzureTenantID)
	switch secret := a.get(connection.AzureClientSecret); {
	case secret != "":
		return azidentity.NewClientSecretCredential(tenant, id, secret, &azidentity.ClientSecretCredentialOptions{
			ClientOptions: options, DisableInstanceDiscovery: true,
		})
	case tenant != "" || os.Getenv("AZURE_FEDERATED_TOKEN_FILE") != "":
		return azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{
			ClientOptions: options, DisableInstanceDiscovery: true, ClientID: id, TenantID: tenant,
		})
	case id != "":
		return azidentity.NewManagedIdentityCredential(&azidentity.ManagedIdentityCredentialOptions{
			ClientOptions: options, ID: azidentity.ClientID(id),
		})
	}
	return azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		ClientOptions: options, DisableInstanceDiscovery: true,
	})
}

func (a *azure) authorize(r *http.Request, token string) {
	r.Header.Set("x-ms-version", azureVersion)
	r.Header.Set("x-ms-date", time.Now().UTC().Format(http.TimeFormat))
	switch {
	case len(a.key) > 0:
		account := a.get(connection.AzureAccount)
		mac := hmac.New(sha256.New, a.key)
		mac.Write([]byte(stringToSign(r, account)))
		r.Header.Set("Authorization", "SharedKey "+account+":"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	case len(a.sas) > 0:
		// With a SAS, the service ignores x-ms-version.
		parameters := r.URL.RawQuery + "&api-version=" + azureVersion + "&" + a.sas.Encode()
		r.URL.RawQuery = strings.TrimPrefix(parameters, "&")
	default:
		r.Header.Set("Authorization", "Bearer "+token)
	}
}

// stringToSign follows "Authorize with Shared Key" in the reference of Azure Storage's REST API.
func stringToSign(r *http.Request, account string) string {
	length := ""
	if r.ContentLength > 0 {
		length = strconv.FormatInt(r.ContentLength, 10)
	}
	lines := []string{r.Method, r.Header.Get("Content-Encoding"), r.Header.Get("Content-Language"), length}
	for _, name := range []string{
		"Content-MD5", "Content-Type", "Date", "If-Modified-Since", "If-Match", "If-None-Match", "If-Unmodified-Since",
		"Range",
	} {
		lines = append(lines, r.Header.Get(name))
	}
	resource := []string{"/" + account + r.URL.EscapedPath()}
	lines = slices.Concat(lines, canonical(r.Header, "X-Ms-"), resource, canonical(r.URL.Query(), ""))
	return strings.Join(lines, "\n")
}

// canonical returns sorted lines for the headers or parameters that begin with prefix.
func canonical(fields map[string][]string, prefix string) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if strings.HasPrefix(name, prefix) {
			lines = append(lines, strings.ToLower(name)+":"+fields[name][0])
		}
	}
	return lines
}

package debug

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// connectionFlags has the help of the settings that are flags. Secrets come from each cloud's environment variables.
var connectionFlags = map[string]string{
	connection.Endpoint:     "`URL` of the storage service, if it is not the cloud's public one",
	connection.CAFile:       "PEM `file` with additional certificate authorities",
	connection.Region:       "`region` of the bucket",
	connection.RoleARN:      "`ARN` of a role to assume",
	connection.ExternalID:   "external `ID` that the role requires",
	connection.Profile:      "`name` of an AWS profile",
	connection.AzureAccount: "`name` of the Azure storage account; a key goes in AZURE_STORAGE_KEY",
	connection.GoogleFile:   "JSON `file` with Google credentials",
}

func addConnectionFlags(cmd *cobra.Command) *connection.Family {
	keys, values := map[string]string{}, map[string]*string{}
	for _, s := range connection.Settings {
		if help := connectionFlags[s.Name]; help != "" {
			flag := strings.ReplaceAll(s.Name, ".", "-")
			keys[s.Name] = "--" + flag
			values[s.Name] = cmd.Flags().String(flag, "", help)
		}
	}
	return &connection.Family{
		Key: func(name string) string { return keys[name] },
		Get: func(name string) string { return *cmp.Or(values[name], new("")) },
	}
}

// checkConnectionFlags refuses those of another cloud.
func checkConnectionFlags(c objectstore.Config) error {
	cloud := connection.Cloud(c.URL)
	for _, s := range connection.Settings {
		if cloud != "" && s.Scheme != "" && s.Scheme != cloud && c.Connection.Get(s.Name) != "" {
			return problem.Usage("remove it", "%s applies only to %s://", c.Connection.Key(s.Name), s.Scheme)
		}
	}
	return nil
}

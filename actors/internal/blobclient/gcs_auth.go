package blobclient

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// googleScope leaves the limits to IAM. Federation and impersonation refuse narrower scopes.
const googleScope = "https://www.googleapis.com/auth/cloud-platform"

func (g *gcs) authorize(r *http.Request, token string) {
	r.Header.Set("Authorization", "Bearer "+token)
}

func (g *gcs) token(ctx context.Context, client *http.Client) (string, time.Time, error) {
	if token := g.get(connection.GoogleToken); token != "" {
		return token, time.Time{}, nil
	}
	identity, err := g.identity(context.WithValue(ctx, oauth2.HTTPClient, client))
	if err != nil {
		return "", time.Time{}, err
	}
	token, err := identity.TokenSource.Token()
	if err != nil {
		return "", time.Time{}, err
	}
	return token.AccessToken, token.Expiry, nil
}

// identity reads the file each time, since its key may be rotated.
func (g *gcs) identity(ctx context.Context) (_ *google.Credentials, err error) {
	content := []byte(g.get(connection.GoogleJSON))
	if file := g.get(connection.GoogleFile); file != "" {
		if content, err = os.ReadFile(file); err != nil {
			return nil, err
		}
	} else if len(content) == 0 {
		return google.FindDefaultCredentials(ctx, googleScope)
	}
	var file struct{ Type google.CredentialsType }
	if json.Unmarshal(content, &file) != nil {
		return nil, errors.New("the Google credentials are not valid JSON")
	}
	return google.CredentialsFromJSONWithType(ctx, content, file.Type, googleScope)
}

package adminapi

import (
	"context"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// worker returns the user's client of the Connect worker. A connector reads topics and files with the worker's
// permissions, so a worker that would serve the console by its address or certificate is closed to signed-in users.
// Without sign-in the user is on this machine already.
func (c *caller) worker(ctx context.Context) (connectors.Worker, error) {
	url, client, err := c.connect()
	if err == nil && c.signedIn() {
		var open bool
		if open, err = c.server.config.Connect.servesAnonymous(ctx, "/connectors"); open {
			err = refuse(http.StatusForbidden,
				"the Connect worker does not authenticate users, so any user would get its permissions and files",
				"set rest.basic.auth.file on the worker, with the broker's names and passwords of its operators")
		}
	}
	return connectors.Worker{URL: url, HTTP: client}, err
}

// mayChangeRegistry keeps a registry that may ignore credentials from being changed by every signed-in user.
func (c *caller) mayChangeRegistry(ctx context.Context) error {
	if _, _, err := c.registry(); err != nil || !c.signedIn() {
		return err
	}
	if open, err := c.server.config.Registry.servesAnonymous(ctx, "/schemas/types"); !open {
		return err
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	cluster, err := request.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	if cluster.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0 {
		return refuse(http.StatusForbidden, "the schema registry serves anonymous clients, so a change through the "+
			"console needs ALTER on the cluster", "use troupe schema, or make the registry require authentication")
	}
	return kerr.ErrorForCode(cluster.ErrorCode)
}

// servesAnonymous sends a request without the user's credentials. An inconclusive response is an error. The result is
// not cached: the service may restart with other settings.
func (u Upstream) servesAnonymous(ctx context.Context, path string) (bool, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.url()+path, nil)
	if err != nil {
		return false, err
	}
	// The client sends any credentials in the URL, which belong to the console.
	response, err := httpclient.New(httpclient.Options{Transport: u.Transport}).Do(request)
	if err != nil {
		return false, &problem.Error{What: "cannot reach " + request.URL.Host, Why: problem.Innermost(err), Cause: err}
	}
	defer func() { _ = response.Body.Close() }()
	switch response.StatusCode {
	case http.StatusOK:
		return true, nil
	case http.StatusUnauthorized, http.StatusForbidden:
		return false, nil
	}
	return false, refuse(http.StatusBadGateway, request.URL.Host+" responded "+response.Status, "")
}

package shell

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/env/hostname"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// RegistryProblem gives an error of a schema registry client its exit code and hint. It returns others unchanged.
func RegistryProblem(err error) error {
	if errors.As(err, new(*problem.Error)) {
		return err
	}
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return responseProblem(err, response)
	}
	request, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	p := &problem.Error{
		What: "cannot reach the schema registry at " + request.URL, Why: problem.Innermost(request.Err), Cause: err,
		Next: "check --registry or $TROUPE_REGISTRY; a broker serves one on schema.registry.listeners",
	}
	if request.Timeout() {
		p.Kind, p.Next = problem.Timeout, "a longer --timeout"
	} else if redirect, ok := errors.AsType[*httpclient.RedirectError](err); ok {
		p.Why, p.Next = redirect.Reason(), redirect.Remedy()
	} else if common, ok := errors.AsType[*hostname.CommonNameError](err); ok {
		p.Why, p.Next = common.Reason(), strings.Replace(common.Remedy(), "ssl.", "-X "+registryTLSPrefix, 1)
	} else if errors.As(err, new(*tls.CertificateVerificationError)) {
		p.Next = "check the host name, or trust the CA with -X " + registryTLSPrefix + "truststore.location=FILE"
	}
	return p
}

func responseProblem(err error, response *sr.ResponseError) error {
	p := &problem.Error{What: err.Error(), Cause: err}
	status := response.StatusCode
	if response.ErrorCode == 0 { // the body may be a whole web page
		p.What = fmt.Sprintf("%s responded with HTTP %d %s", response.URL, status, http.StatusText(status))
		p.Next = "check that this is the URL of a schema registry"
	}
	switch {
	case status == http.StatusUnauthorized:
		p.Kind, p.What, p.Why = problem.Auth, "schema registry authentication failed", p.What
		p.Next = "set the property " + registryUserInfo + "; -X " + registryAuthSource +
			"=SASL_INHERIT sends the broker's user and password"
	case status == http.StatusForbidden:
		p.Kind = problem.Auth
	case response.ErrorCode/100 == http.StatusNotFound:
		p.Kind, p.Next = problem.NotFound, "troupe schema list --deleted"
	case status == http.StatusConflict:
		p.Next = "'troupe schema diff SUBJECT FILE' shows the changes"
	case response.ErrorCode == sr.ErrInvalidSchema.Code:
		p.Kind = problem.Invalid
	case response.ErrorCode == sr.ErrOperationTimeout.Code:
		p.Kind = problem.Timeout
	}
	return p
}

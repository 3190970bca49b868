package s3

import (
	"context"
	"fmt"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

func checkSource(ctx context.Context, config connect.Config) map[string][]string {
	return check(ctx, config, true)
}

// check reports whether the bucket can be used with these settings. lists is whether the connector lists objects.
func check(ctx context.Context, config connect.Config, lists bool) map[string][]string {
	class, arn := config.Text("s3.credentials.provider.class"), roleSetting+"arn"
	if lastPart(class) == assumeRoleClass && config.Text(arn) == "" {
		return map[string][]string{arn: {assumeRoleClass + " requires " + arn}}
	}
	s, err := newStore(config)
	if err != nil {
		return map[string][]string{"store.url": {err.Error()}}
	}
	defer s.close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := s.checkBucket(ctx, prefixOf(config), lists); err != nil {
		return map[string][]string{"s3.bucket.name": {err.Error()}}
	}
	return nil
}

// checkBucket accepts a denied HeadBucket, which needs s3:ListBucket on the whole bucket. That response has no body
// that would tell a narrow policy from bad credentials, so a listing of the prefix follows.
func (s *store) checkBucket(ctx context.Context, prefix string, lists bool) error {
	exists := false
	op := s3client.Operation{Name: "HeadBucket", Action: "s3:ListBucket"}
	err := s.client.Do(ctx, op, func(ctx context.Context) (err error) {
		exists, err = s.client.API.BucketExists(ctx, s.bucket)
		return err
	})
	if err == nil && !exists {
		return fmt.Errorf("there is no bucket %s", s.bucket)
	}
	if s3client.Details(err).Code != minio.AccessDenied {
		return err
	}
	err = s.client.Walk(ctx, prefix, "", 1, func(minio.ObjectInfo) bool { return false })
	if denial := s3client.Details(err); !lists && denial.Code == minio.AccessDenied && !denial.BadCredentials {
		return nil
	}
	return err
}

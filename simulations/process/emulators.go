package process

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// Emulator stands in for Azure Blob Storage or Google Cloud Storage on loopback, with one bucket in memory.
type Emulator struct {
	// URL is that of the bucket.
	URL string
	// Settings reach it. Their names have no prefix.
	Settings map[string]string

	server ObjectServer
}

// Kill ends the emulator.
func (e *Emulator) Kill() { e.server.Kill() }

const azuriteAccount = "account"

// StartAzurite runs Azurite's script with node (need.Azurite), with its log below dir.
func StartAzurite(node, script, dir string, port int) (*Emulator, error) {
	endpoint := "http://" + loopback(port) + "/" + azuriteAccount
	key := base64.StdEncoding.EncodeToString([]byte(ObjectSecretKey))
	e := &Emulator{URL: "azblob://" + ObjectBucket, Settings: map[string]string{
		connection.Endpoint: endpoint, connection.AzureAccount: azuriteAccount, connection.AzureKey: key,
	}}
	e.server.ready = func(ctx context.Context) error {
		return createBucket(ctx, http.MethodPut, endpoint+"/"+ObjectBucket+"?restype=container&"+AzuriteSAS("wc"), "")
	}
	return e, e.server.launch("azurite", dir, port, func(string) *exec.Cmd {
		cmd := exec.Command(node, script, "--blobHost", "127.0.0.1", "--blobPort", strconv.Itoa(port), "--silent",
			"--inMemoryPersistence", "--skipApiVersionCheck", "--disableTelemetry")
		cmd.Env = []string{"AZURITE_ACCOUNTS=" + azuriteAccount + ":" + key}
		return cmd
	})
}

// AzuriteSAS returns a shared access signature for the account, with permissions such as "rwdl".
func AzuriteSAS(permissions string) string {
	const version, expiry = "2019-12-12", "2099-01-01T00:00:00Z"
	mac := hmac.New(sha256.New, []byte(ObjectSecretKey))
	fields := []string{azuriteAccount, permissions, "b", "co", "", expiry, "", "", version, ""}
	mac.Write([]byte(strings.Join(fields, "\n")))
	return url.Values{
		"sv": {version}, "ss": {"b"}, "srt": {"co"}, "sp": {permissions}, "se": {expiry},
		"sig": {base64.StdEncoding.EncodeToString(mac.Sum(nil))},
	}.Encode()
}

// StartFakeGCS starts the program fake-gcs-server (need.FakeGCS), with its log below dir.
func StartFakeGCS(program, dir string, port int) (*Emulator, error) {
	endpoint := "http://" + loopback(port)
	e := &Emulator{URL: "gs://" + ObjectBucket, Settings: map[string]string{
		connection.Endpoint: endpoint, connection.GoogleToken: ObjectSecretKey,
	}}
	e.server.ready = func(ctx context.Context) error {
		return createBucket(ctx, http.MethodPost, endpoint+"/storage/v1/b", `{"name":"`+ObjectBucket+`"}`)
	}
	return e, e.server.launch("fake-gcs-server", dir, port, func(string) *exec.Cmd {
		return exec.Command(program, "-scheme", "http", "-host", "127.0.0.1", "-port", strconv.Itoa(port),
			"-backend", "memory", "-log-level", "error")
	})
}

func createBucket(ctx context.Context, method, address, body string) error {
	request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode/100 != 2 {
		err = fmt.Errorf("creating the bucket: %s", response.Status)
	}
	return errors.Join(err, response.Body.Close())
}

package chaos

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/transport/protoclient"
)

const (
	// accountsEnv makes the test binary an application. It has the client ID and the brokers, separated by spaces.
	accountsEnv = "TROUPE_CHAOS_ACCOUNTS"

	accountsGroup     = "accounts"
	accountsChangelog = accountsGroup + "-state-changelog"
	openingBalance    = 100
	plannedPanic      = "planned panic"
)

// payment is a transfer, sent to the paying account, or the credit that results from it.
type payment struct {
	ID, Amount int
	To         string
	Credit     bool `json:",omitempty"`
}

type accountState struct{ Balance, Messages, LastID int }

var payments = protoclient.Topic[string, payment]{Name: topic}

func receivePayment(a *protoclient.Actor[accountState], p payment) error {
	if a.New {
		a.State.Balance = openingBalance
	}
	a.State.Messages++
	a.State.LastID = p.ID
	switch {
	case p.Credit:
		a.State.Balance += p.Amount
	case p.Amount <= a.State.Balance:
		a.State.Balance -= p.Amount
		p.Credit = true
		protoclient.Emit(a, payments, p.To, p)
	}
	if p.ID%997 == 0 && a.Deliveries == 1 {
		panic(plannedPanic)
	}
	return nil
}

// runAccounts hosts account actors until its standard input ends.
func runAccounts(clientID string, brokers []string) error {
	ctx, config := context.Background(), protoclient.Config{Addresses: brokers, ClientID: clientID}
	client, err := protoclient.Connect(ctx, actor.NewActorSystem(), config)
	if err != nil {
		return err
	}
	_, err = protoclient.SubscribeDurable(client, protoclient.Durable[accountState, payment]{
		Group: accountsGroup, Topic: payments, Receive: receivePayment,
		Retry: protoclient.Retry{Backoff: time.Millisecond},
	})
	if err != nil {
		return err
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return client.Close(ctx)
}

// accountsProcess runs runAccounts.
type accountsProcess struct {
	*exec.Cmd
	clientID string
	input    io.Closer
}

func startAccountsProcess(t *testing.T, dir string, brokers []string) *accountsProcess {
	log, err := os.CreateTemp(dir, "application-*.log")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	p := &accountsProcess{Cmd: exec.Command(os.Args[0]), clientID: filepath.Base(log.Name())}
	role := fmt.Sprintf("%s=%s %s", accountsEnv, p.clientID, strings.Join(brokers, " "))
	p.Env, p.Stderr = append(os.Environ(), role, "GOMAXPROCS=16"), log
	p.input, err = p.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	return p
}

func (p *accountsProcess) kill() {
	_ = p.Process.Kill()
	_ = p.Wait()
}

func (p *accountsProcess) close() error {
	_ = p.input.Close()
	return p.Wait()
}

package chaos

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// accountsModel is the sequential model of the account actors. It can replay one partition after another, because
// credits are part of the input, and all messages of an account are in one partition.
type accountsModel struct {
	accounts           map[string]accountState
	owed               map[payment]int // accepted transfers minus their credits
	transfers, refused int
}

func replayPayments(input []*kgo.Record) (*accountsModel, error) {
	m := &accountsModel{accounts: map[string]accountState{}, owed: map[payment]int{}}
	for _, r := range input {
		var p payment
		if err := json.Unmarshal(r.Value, &p); err != nil {
			return nil, err
		}
		m.apply(string(r.Key), p)
	}
	return m, nil
}

func (m *accountsModel) apply(key string, p payment) {
	a, known := m.accounts[key]
	if !known {
		a.Balance = openingBalance
	}
	switch {
	case p.Credit:
		a.Balance += p.Amount
		m.owed[payment{ID: p.ID, Amount: p.Amount, To: key}]--
	case a.Balance < p.Amount:
		m.transfers++
		m.refused++
	default:
		m.transfers++
		a.Balance -= p.Amount
		m.owed[p]++
	}
	m.accounts[key] = accountState{a.Balance, a.Messages + 1, p.ID}
}

// compare returns the first difference from what the actors have committed.
func (m *accountsModel) compare(changelog []*kgo.Record) error {
	for p, n := range m.owed {
		if n != 0 {
			return fmt.Errorf("transfer %+v has %+d credits, compared with the model", p, -n)
		}
	}
	stored, sum := map[string][]byte{}, 0
	for _, r := range changelog {
		stored[string(r.Key)] = r.Value
	}
	for key, want := range m.accounts {
		var got accountState
		if err := json.Unmarshal(stored[key], &got); err != nil || got != want {
			return fmt.Errorf("account %s is %q, want %+v", key, stored[key], want)
		}
		sum += got.Balance
	}
	if len(stored) != accountCount || sum != accountCount*openingBalance {
		return fmt.Errorf("%d accounts hold %d, want %d with %d", len(stored), sum, accountCount,
			accountCount*openingBalance)
	}
	return nil
}

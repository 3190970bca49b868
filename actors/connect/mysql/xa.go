package mysql

import (
	"fmt"
	"slices"
	"strings"
)

// preparedMax bounds how many XA transactions an offset names. With more the oldest is forgotten, and its commit is taken for that of one that was not read.
const preparedMax = 1000

// prepared are the XA transactions whose rows were read, and whose end was not: their ids as the log has them, as X'78',X'79',1, with spaces between.
//
// The log has the rows where a transaction is prepared, and only its id where it is committed. One that is prepared when a snapshot begins is neither in that nor in the log behind it.
type prepared string

// check fails if a transaction is the commit of one whose rows were not read.
func (p prepared) check(t *transaction) error {
	if t.xaCommits == "" || slices.Contains(strings.Fields(string(p)), t.xaCommits) {
		return nil
	}
	return fmt.Errorf("committed XA transaction %s was prepared before the starting binlog position (if it changed no captured table, add it to xa_prepared in the offset, "+
		"a space-separated list); %w", t.xaCommits, errLost)
}

// behind are those that are prepared behind a transaction.
func (p prepared) behind(t *transaction) prepared {
	if t.xaPrepares == "" && t.xaCommits == "" && t.xaRollsBack == "" {
		return p
	}
	ids := slices.DeleteFunc(strings.Fields(string(p)), func(id string) bool { return id == t.xaPrepares || id == t.xaCommits || id == t.xaRollsBack })
	if t.xaPrepares != "" {
		ids = append(ids, t.xaPrepares)
	}
	return prepared(strings.Join(ids[max(0, len(ids)-preparedMax):], " "))
}

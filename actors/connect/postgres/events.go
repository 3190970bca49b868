package postgres

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// truncate adds an event for each table; done: they were there before this connection.
func (s *source) truncate(m *pglogrepl.TruncateMessage, done bool) (err error) {
	for _, id := range m.RelationIDs {
		t := s.stream.tables[id]
		if s.piece != nil && t != nil && t.id() == s.piece.table.id() {
			s.piece.rows = nil
		}
		if t != nil && s.copies.HasCopy(tableName{t.schema, t.name}.forRefresh()) {
			s.truncatedBy[id] = s.at.txID
		}
		switch {
		case t == nil || err != nil || done && s.run.Skipped[debezium.OpTruncate]:
		case done:
			s.run.Count.Add(t.id())
		default:
			s.stream.out, err = s.truncated(s.stream.out, t)
		}
	}
	return err
}

func (s *source) truncated(out []connect.Record, t *table) ([]connect.Record, error) {
	out = s.copies.Truncated(out, tableName{t.schema, t.name}.forRefresh())
	if s.run.Skipped[debezium.OpTruncate] {
		return out, s.run.SkippedTruncate(t.id())
	}
	out = append(out, s.run.Truncated(t.Table))
	if s.snapshot == nil { // otherwise poll does
		s.copies.Stamp(out[len(out)-1:])
	}
	return out, nil
}

var (
	messageKeySchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.postgresql.MessageKey", Version: 1, Fields: []connect.Field{
		{Name: "prefix", Schema: connect.StringSchema.OrNull()},
	}}
	messageContentSchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.postgresql.Message", Version: 1, Fields: []connect.Field{
		{Name: "prefix", Schema: connect.StringSchema.OrNull()}, {Name: "content", Schema: connect.BytesSchema.OrNull()},
	}}
	messageSchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.postgresql.MessageValue", Version: 1, Fields: []connect.Field{
		{Name: "op", Schema: connect.StringSchema}, {Name: "ts_ms", Schema: connect.Int64Schema.OrNull()}, {Name: "source", Schema: sourceSchema},
		{Name: "transaction", Schema: debezium.TransactionSchema}, {Name: "message", Schema: messageContentSchema},
	}}
)

// logical adds what somebody said by pg_logical_emit_message, which may be no part of a transaction.
func (s *source) logical(lsn pglogrepl.LSN, m *pglogrepl.LogicalDecodingMessage) {
	done := m.Transactional && s.done(lsn, debezium.OpMessage)
	if !m.Transactional {
		s.since(0)
		s.at.lsn, s.at.commit, s.at.kind, s.at.snapshotLast = lsn, lsn, kinds[debezium.OpMessage], false
	}
	if s.stream.passed || !s.messages.Has(m.Prefix) || s.run.Skipped[debezium.OpMessage] {
		return
	}
	if done {
		s.run.Count.Add("message")
		return
	}
	v := connect.NewStruct(messageSchema)
	v.Values[0], v.Values[1], v.Values[2] = debezium.OpMessage, time.Now().UnixMilli(), s.run.Origin(s.sourceOf("", ""), debezium.NotSnapshot)
	if m.Transactional {
		v.Values[3] = s.run.Block("message")
	}
	v.Values[4] = &connect.Struct{Schema: messageContentSchema, Values: []any{m.Prefix, append([]byte{}, m.Content...)}}
	s.stream.out = append(s.stream.out, connect.Record{
		Topic: s.run.Topic("message"), Partition: connect.NoPartition, Value: connect.Data{Schema: messageSchema, Value: v},
		Key: connect.Data{Schema: messageKeySchema, Value: &connect.Struct{Schema: messageKeySchema, Values: []any{m.Prefix}}},
	})
}

// transactionID names a transaction, and where in the log the event is. Source: PostgresTransactionInfo.
func (s *source) transactionID() string {
	return strconv.FormatUint(uint64(s.at.txID), 10) + ":" + strconv.FormatUint(uint64(s.at.lsn), 10)
}

// beat adds a heartbeat if one is due: it moves the offset where no table changes.
func (s *source) beat(ctx context.Context) error {
	if !s.run.HeartbeatDue() {
		return nil
	}
	if query := s.task.Config.Text("heartbeat.action.query"); query != "" {
		if _, err := s.db.Exec(ctx, query); err != nil {
			if err = explain(err); errors.Is(err, connect.ErrRetriable) {
				return err
			}
			s.task.Log.Warn("heartbeat.action.query failed", "error", err)
		}
	}
	s.stream.out = append(s.stream.out, s.run.Heartbeat())
	return nil
}

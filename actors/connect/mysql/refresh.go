package mysql

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/refresh"
	"github.com/troupe-broker/troupe/actors/env/sleep"
)

// This file connects the source to package refresh. A chunk is read without locks, and waits until the stream has
// reached the end that the binlog had after the query. Rows that the stream changes meanwhile are left out, because
// its events have whole rows and are no older. Source: DBLog, by Andreakis and Papapanagiotou.

func (t tableName) forRefresh() refresh.Name { return refresh.Name{Schema: t.database, Table: t.name} }

func refreshNames(tables []tableName) (names []refresh.Name) {
	for _, t := range tables {
		names = append(names, t.forRefresh())
	}
	return names
}

// heldChunk waits for the stream.
type heldChunk struct {
	refresh.Chunk
	job   *refresh.Job
	until position
	at    map[string]int // of Rows, by keyText
}

func keyText(r *connect.Record) string {
	var parts []string
	if key, ok := r.Key.Value.(*connect.Struct); ok {
		for _, v := range key.Values {
			parts = append(parts, connect.TextOf(v))
		}
	}
	return fmt.Sprintf("%s %q", r.Topic, parts)
}

// sent takes the events that the stream has just added.
func (s *source) sent(events []connect.Record) {
	s.copies.Stamp(events)
	s.stream.sentFrom, s.stream.sentAt = s.at, time.Now()
	for i := 0; s.stream.chunk != nil && i < len(events); i++ {
		if row, ok := s.stream.chunk.at[keyText(&events[i])]; ok {
			s.stream.chunk.Rows[row].Topic = ""
		}
	}
}

// capture tells the copies which tables there are.
func (s *source) capture(ctx context.Context) error {
	tables, err := s.db.tables(ctx, s.wanted.has)
	if err != nil {
		return err
	}
	s.copies.Capture(ctx, refreshNames(tables))
	s.cascades, err = s.db.cascades(ctx)
	s.altered = err != nil
	return err
}

// pollRefresh reads the next chunk of a refresh, unless one is waiting.
func (s *source) pollRefresh(ctx context.Context) error {
	if s.snapshot != nil {
		return nil
	}
	if s.altered {
		if err := s.capture(ctx); err != nil {
			return err
		}
	}
	s.copies.Look(ctx)
	for _, name := range s.copies.Undescribed() {
		if _, err := s.describeNow(ctx, tableName{name.Schema, name.Table}); errors.Is(err, connect.ErrRetriable) {
			return err
		}
	}
	if s.stream.chunk != nil {
		return nil
	}
	job := s.copies.Next()
	if job == nil {
		return nil
	}
	if visible, err := s.awaitVisible(ctx); !visible {
		return err
	}
	c, err := s.readChunk(ctx, job)
	if c == nil || err != nil {
		return err
	}
	c.until, err = s.db.endOfLog(ctx)
	s.stream.chunk = c
	return err
}

// commitPause is how long a transaction may be in the binlog before queries see it, where the server cannot say.
const commitPause = 100 * time.Millisecond

// awaitVisible reports whether a query now sees all that the stream has sent. The server writes its binlog first.
func (s *source) awaitVisible(ctx context.Context) (bool, error) {
	if s.db.mariadb {
		status, err := s.db.named(ctx, "SHOW SESSION STATUS LIKE 'binlog_snapshot_%'")
		committed := position{file: status["binlog_snapshot_file"]}
		committed.pos, _ = strconv.ParseInt(status["binlog_snapshot_position"], 10, 64) // 0 waits
		begun := s.stream.sentFrom
		return err == nil && (begun.file == "" || !begun.reaches(committed)), err
	}
	if gtid, ok := s.from.gtid.(string); ok {
		rows, err := s.db.query(ctx, "SELECT GTID_SUBSET("+literal(gtid)+", @@GLOBAL.gtid_executed)")
		return err == nil && len(rows) == 1 && rows[0][0] == "1", err
	}
	return sleep.For(ctx, commitPause-time.Since(s.stream.sentAt)), nil
}

// reaches reports whether p is not before other. The numbers in the names of files may gain a digit.
func (p position) reaches(other position) bool {
	if p.file == other.file {
		return p.pos >= other.pos
	}
	return len(p.file) > len(other.file) || len(p.file) == len(other.file) && p.file > other.file
}

// releaseChunk adds the waiting rows once the stream has passed them, between two transactions.
func (s *source) releaseChunk() bool {
	st := s.stream
	if st.chunk == nil || st.whole != nil || !s.at.reaches(st.chunk.until) {
		return false
	}
	st.out, st.chunk = s.copies.Done(st.out, st.chunk.job, st.chunk.Chunk), nil
	return true
}

var (
	changesCatalog = regexp.MustCompile(`(?is)^` + comments + `(?:CREATE|ALTER|DROP|RENAME)\b`)
	addsPart       = regexp.MustCompile(`(?i)\bADD\s+(\w*)`)
	otherParts     = regexp.MustCompile(
		`(?i)^(?:INDEX|KEY|UNIQUE|FULLTEXT|SPATIAL|CONSTRAINT|FOREIGN|CHECK|PARTITION)$`)
)

// followStatement tells the copies what a statement of the binlog has done to their tables.
func (s *source) followStatement(database, text string) {
	s.altered = s.altered || changesCatalog.MatchString(text)
	if m := altersTable.FindStringSubmatch(text); m != nil {
		for _, part := range addsPart.FindAllStringSubmatch(m[3], -1) {
			if !otherParts.MatchString(part[1]) {
				s.copies.Extended(named(database, m[1:]).forRefresh())
			}
		}
	}
	for _, t := range alteredBy(database, text) {
		if s.wanted.has(t) {
			s.copies.Changed(t.forRefresh())
		}
	}
}

// divergedBy takes a statement whose rows the binlog lacks. written is its match of writesTable, and may be nil.
func (s *source) divergedBy(database string, written []string) {
	if written == nil {
		s.copies.DivergedAll()
	} else if t := named(database, written[1:]); s.wanted.has(t) {
		s.copies.Diverged(t.forRefresh())
	}
}

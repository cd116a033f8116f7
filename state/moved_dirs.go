package state

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"golem/scrolls"
	"golem/scrolls/quickjson"
)

// Root may move a directory and leave a link (ADR 0102). The records, the ledger and the applied set are then rewritten. Steps
// are append-only, so the older ones get the new paths when they are read.

// A MovedDir is a directory that has moved from one real path to another.
type MovedDir struct {
	// Link is the directory's first path. It differs from From if the directory has moved again, or back.
	Link string `json:"link"`
	From string `json:"from"`
	To   string `json:"to"`
	// Mount is set if To was a mount point.
	Mount bool `json:"mount,omitempty"`
	// Step is the journal's last step before the move. Tx.Follow sets it.
	Step int64 `json:"step"`
}

// NamedByPath reports whether the resources of a sort are real paths.
func NamedByPath(sort string) bool { return sort == "path" || sort == "archive" || sort == "git" }

// pathFields lists the JSON fields in which a sort keeps real paths, at any depth. The inverses of layers have none.
func pathFields(sort string) []string {
	switch sort {
	case "path", "archive", "access", "user unit":
		return []string{"path"}
	case "tree":
		return []string{"root"}
	case "user":
		return []string{"path", "made_home", "before"}
	}
	return nil
}

// Path returns where a real path is after the move.
func (m MovedDir) Path(p string) string {
	if rest, ok := strings.CutPrefix(p, m.From); ok && (rest == "" || rest[0] == '/') {
		return m.To + rest
	}
	return p
}

func (m MovedDir) resource(sort, resource string) string {
	if NamedByPath(sort) {
		return m.Path(resource)
	}
	return resource
}

// body rewrites the paths in a reconciler's JSON. It edits the text in place, because some readers rely on the
// order of fields.
func (m MovedDir) body(sort string, body json.RawMessage) json.RawMessage {
	for _, field := range pathFields(sort) {
		name := []byte(`"` + field + `":`) // cannot match inside a JSON string, where quotes are escaped
		parts := bytes.Split(body, name)
		if len(parts) == 1 {
			continue
		}
		for i, part := range parts[1:] {
			var value json.RawMessage
			if dec := json.NewDecoder(bytes.NewReader(part)); dec.Decode(&value) == nil {
				parts[i+1] = slices.Concat([]byte(m.value(value)), part[dec.InputOffset():])
			}
		}
		body = bytes.Join(parts, name)
	}
	return body
}

// value rewrites a JSON value that is a path or a list of paths. Other values are returned unchanged.
func (m MovedDir) value(value json.RawMessage) json.RawMessage {
	var moved any
	var list []json.RawMessage
	if json.Unmarshal(value, &list) == nil {
		for i := range list {
			list[i] = m.value(list[i])
		}
		moved = list
	} else if p, err := quickjson.UnwrapBytes(value); err == nil && m.Path(p) != p {
		moved = quickjson.WrapBytes(m.Path(p))
	} else {
		return value
	}
	text, _ := json.Marshal(moved) // texts and valid JSON always encode
	return text
}

// record returns a copy of r with the new paths, or r itself if none changes.
func (m MovedDir) record(r *Record) *Record {
	if r == nil {
		return nil
	}
	moved := *r
	moved.Resource, moved.Found, moved.After = m.resource(r.Sort, r.Resource), m.body(r.Sort, r.Found), m.body(r.Sort, r.After)
	if moved.Resource == r.Resource && bytes.Equal(moved.Found, r.Found) && bytes.Equal(moved.After, r.After) {
		return r
	}
	return &moved
}

// entry returns a copy of e with the new paths, or e itself if none changes.
func (m MovedDir) entry(e *Entry) *Entry {
	if e == nil {
		return nil
	}
	moved := &Entry{e.Sort, m.resource(e.Sort, e.Resource), m.body(e.Sort, e.Body)}
	if moved.Resource == e.Resource && moved.same(e) {
		return e
	}
	return moved
}

// Follow rewrites the step's paths for a moved directory.
func (s *Step) Follow(m MovedDir) {
	s.Resource, s.Before, s.After = m.resource(s.Sort, s.Resource), m.record(s.Before), m.record(s.After)
	s.Inverse, s.Expect = m.body(s.Sort, s.Inverse), m.body(s.Sort, s.Expect)
	for i, c := range s.Ledger {
		s.Ledger[i] = LedgerChange{c.Sort, m.resource(c.Sort, c.Resource), m.entry(c.Before), m.entry(c.After)}
	}
}

// Follow rewrites the snapshot's paths for a moved directory, without changing the old maps and slices. The move
// must not put two records on one path. If two ledger entries collide, the one that was already at the new path
// wins.
func (s *Snapshot) Follow(m MovedDir) {
	records, ledger := make(map[string]*Record, len(s.Records)), maps.Clone(s.Ledger)
	for _, r := range s.Records {
		r = m.record(r)
		records[r.Sort+":"+r.Resource] = r
	}
	for name, e := range s.Ledger {
		e = m.entry(e)
		delete(ledger, name)
		if to := e.Sort + ":" + e.Resource; to == name || s.Ledger[to] == nil {
			ledger[to] = e
		}
	}
	s.Records, s.Ledger, s.Applied = records, ledger, slices.Clone(s.Applied)
	for i, a := range s.Applied {
		s.Applied[i].Resource = m.resource(a.Sort, a.Resource)
	}
	s.MovedDirs = append(slices.Clip(s.MovedDirs), m)
}

// Follow records a moved directory, and rewrites the paths of all lineages.
func (tx *Tx) Follow(m MovedDir) error {
	return wrap(tx.follow(m), "journal the move of %q", m.From)
}

func (tx *Tx) follow(m MovedDir) error {
	d, err := newDecoder(tx.c)
	if err != nil {
		return err
	}
	before := &Snapshot{Ledger: map[string]*Entry{}}
	m.Step, err = tx.c.number("SELECT coalesce(max(id), 0) FROM steps")
	if err := cmp.Or(err, d.readRecords(before), d.readLedger(before), d.readMovedDirs(before)); err != nil {
		return err
	}
	after := *before
	after.Follow(m)
	for _, r := range before.Records {
		if moved := m.record(r); moved != r {
			if err := tx.moveRecord(r, moved); err != nil {
				return err
			}
		}
	}
	for name, e := range before.Ledger {
		if moved := m.entry(e); moved != e {
			moved = after.Ledger[moved.Sort+":"+moved.Resource]
			if err := cmp.Or(tx.setEntry(e.Sort, e.Resource, after.Ledger[name]), tx.setEntry(moved.Sort, moved.Resource, moved)); err != nil {
				return err
			}
		}
	}
	return tx.c.setMovedDirs(after.MovedDirs)
}

func (tx *Tx) moveRecord(r, moved *Record) error {
	body, err := tx.encodeRecord(moved)
	if err != nil {
		return err
	}
	_, err = tx.c.change("UPDATE records SET resource = ?, body = ? WHERE sort = ? AND resource = ?", moved.Resource, body, r.Sort, r.Resource)
	for i := 0; err == nil && i < len(r.Layers); i++ {
		_, err = tx.c.change("UPDATE applied SET resource = ? WHERE key = ? AND resource = ?", moved.Resource, r.Layers[i].Key, r.Resource)
	}
	return err
}

func (c *conn) setMovedDirs(all []MovedDir) error {
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return c.setMeta(movedDirsMeta, string(text))
}

func (c *conn) movedDirs() (all []MovedDir, err error) {
	text, err := c.meta(movedDirsMeta)
	if err != nil || text == "" {
		return nil, err
	}
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return nil, c.damaged("the list of moved directories cannot be decoded", err)
	}
	return all, nil
}

func (d *decoder) readMovedDirs(snap *Snapshot) (err error) {
	snap.MovedDirs, err = d.c.movedDirs()
	return err
}

// followInSteps rewrites each step's paths for the directories that moved after the step.
func (c *conn) followInSteps(steps []*Step) error {
	all, err := c.movedDirs()
	for _, m := range all {
		for _, s := range steps {
			if s.ID <= m.Step {
				s.Follow(m)
			}
		}
	}
	return err
}

// followInRows rewrites the paths in recomputed rows of the applied set, for the directories that moved after each
// row's step.
func (c *conn) followInRows(rows map[scrolls.Key]appliedRow) error {
	all, err := c.movedDirs()
	for _, m := range all {
		for key, r := range rows {
			if r.step <= m.Step {
				r.resource = m.resource(r.sort, r.resource)
				rows[key] = r
			}
		}
	}
	return err
}

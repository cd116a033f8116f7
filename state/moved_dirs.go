package state

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"golem/internal/quickjson"
	"golem/scrolls"
)

// An administrator may move a directory and leave a symbolic link in its place (docs/design/files.md). golem then rewrites the
// paths in the records, the ledger and the applied set. Steps are append-only, so theirs are rewritten on each read.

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

// NamedByPath reports whether Record.Resource is a real path for records with the given Sort.
func NamedByPath(sort string) bool { return sort == "path" || sort == "archive" || sort == "git" }

// pathFields lists the JSON fields, at any depth, in which a sort's reconciler stores paths. Layer.Inverse has none.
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

func (m MovedDir) rewriteResource(sort, resource string) string {
	if NamedByPath(sort) {
		return m.Path(resource)
	}
	return resource
}

// rewriteJSON rewrites the paths in a reconciler's JSON. It preserves the order of fields, which some readers rely on.
func (m MovedDir) rewriteJSON(sort string, body json.RawMessage) json.RawMessage {
	for _, field := range pathFields(sort) {
		name := []byte(`"` + field + `":`) // cannot match inside a JSON string, where quotes are escaped
		parts := bytes.Split(body, name)
		if len(parts) == 1 {
			continue
		}
		for i, part := range parts[1:] {
			var value json.RawMessage
			if dec := json.NewDecoder(bytes.NewReader(part)); dec.Decode(&value) == nil {
				parts[i+1] = slices.Concat([]byte(m.rewriteValue(value)), part[dec.InputOffset():])
			}
		}
		body = bytes.Join(parts, name)
	}
	return body
}

// rewriteValue rewrites a JSON value that is a path or a list of paths. Other values are returned unchanged.
func (m MovedDir) rewriteValue(value json.RawMessage) json.RawMessage {
	var moved any
	var list []json.RawMessage
	if json.Unmarshal(value, &list) == nil {
		for i := range list {
			list[i] = m.rewriteValue(list[i])
		}
		moved = list
	} else if p, err := quickjson.UnwrapBytes(value); err == nil && m.Path(p) != p {
		moved = quickjson.WrapBytes(m.Path(p))
	} else {
		return value
	}
	text, _ := json.Marshal(moved) // Marshal cannot fail on strings or valid JSON
	return text
}

// rewriteRecord returns a copy of r with the new paths, or r itself if none changes.
func (m MovedDir) rewriteRecord(r *Record) *Record {
	if r == nil {
		return nil
	}
	moved := *r
	moved.Resource, moved.Found, moved.After = m.rewriteResource(r.Sort, r.Resource), m.rewriteJSON(r.Sort, r.Found), m.rewriteJSON(r.Sort, r.After)
	if moved.Resource == r.Resource && bytes.Equal(moved.Found, r.Found) && bytes.Equal(moved.After, r.After) {
		return r
	}
	return &moved
}

// rewriteEntry returns a copy of e with the new paths, or e itself if none changes.
func (m MovedDir) rewriteEntry(e *Entry) *Entry {
	if e == nil {
		return nil
	}
	moved := &Entry{e.Sort, m.rewriteResource(e.Sort, e.Resource), m.rewriteJSON(e.Sort, e.Body)}
	if moved.Resource == e.Resource && moved.equal(e) {
		return e
	}
	return moved
}

// Follow rewrites the step's paths for a moved directory.
func (s *Step) Follow(m MovedDir) {
	s.Resource, s.Before, s.After = m.rewriteResource(s.Sort, s.Resource), m.rewriteRecord(s.Before), m.rewriteRecord(s.After)
	s.Inverse, s.Expect = m.rewriteJSON(s.Sort, s.Inverse), m.rewriteJSON(s.Sort, s.Expect)
	for i, c := range s.Ledger {
		s.Ledger[i] = LedgerChange{c.Sort, m.rewriteResource(c.Sort, c.Resource), m.rewriteEntry(c.Before), m.rewriteEntry(c.After)}
	}
}

// Follow rewrites the snapshot's paths for a moved directory, without changing the old maps and slices. The move
// must not put two records on one path. If two ledger entries collide, the one that was already at the new path
// wins.
func (s *Snapshot) Follow(m MovedDir) {
	records, ledger := make(map[string]*Record, len(s.Records)), maps.Clone(s.Ledger)
	for _, r := range s.Records {
		r = m.rewriteRecord(r)
		records[r.Sort+":"+r.Resource] = r
	}
	for name, e := range s.Ledger {
		e = m.rewriteEntry(e)
		delete(ledger, name)
		if to := e.Sort + ":" + e.Resource; to == name || s.Ledger[to] == nil {
			ledger[to] = e
		}
	}
	s.Records, s.Ledger, s.Applied = records, ledger, slices.Clone(s.Applied)
	for i, a := range s.Applied {
		s.Applied[i].Resource = m.rewriteResource(a.Sort, a.Resource)
	}
	s.MovedDirs = append(slices.Clip(s.MovedDirs), m)
}

// Follow records a moved directory, and rewrites the paths of all lineages.
func (tx *Tx) Follow(m MovedDir) error {
	return wrap(tx.recordMovedDir(m), "journal the move of %q", m.From)
}

func (tx *Tx) recordMovedDir(m MovedDir) error {
	d, err := newDecoder(tx.c)
	if err != nil {
		return err
	}
	before := &Snapshot{Ledger: map[string]*Entry{}}
	m.Step, err = tx.c.queryInt("SELECT coalesce(max(id), 0) FROM steps")
	if err := cmp.Or(err, d.readRecords(before), d.readLedger(before), d.readMovedDirs(before)); err != nil {
		return err
	}
	after := *before
	after.Follow(m)
	for _, r := range before.Records {
		if moved := m.rewriteRecord(r); moved != r {
			if err := tx.moveRecord(r, moved); err != nil {
				return err
			}
		}
	}
	for name, e := range before.Ledger {
		if moved := m.rewriteEntry(e); moved != e {
			moved = after.Ledger[moved.Sort+":"+moved.Resource]
			if err := cmp.Or(tx.setLedgerEntry(e.Sort, e.Resource, after.Ledger[name]), tx.setLedgerEntry(moved.Sort, moved.Resource, moved)); err != nil {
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
	_, err = tx.c.exec("UPDATE records SET resource = ?, body = ? WHERE sort = ? AND resource = ?", moved.Resource, body, r.Sort, r.Resource)
	for i := 0; err == nil && i < len(r.Layers); i++ {
		_, err = tx.c.exec("UPDATE applied SET resource = ? WHERE key = ? AND resource = ?", moved.Resource, r.Layers[i].Key, r.Resource)
	}
	return err
}

func (c *conn) setMovedDirs(all []MovedDir) error {
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return c.setMeta(movedDirsRowName, string(text))
}

func (c *conn) movedDirs() (all []MovedDir, err error) {
	text, err := c.meta(movedDirsRowName)
	if err != nil || text == "" {
		return nil, err
	}
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return nil, c.damagedError("the list of moved directories cannot be decoded", err)
	}
	return all, nil
}

func (d *decoder) readMovedDirs(snap *Snapshot) (err error) {
	snap.MovedDirs, err = d.c.movedDirs()
	return err
}

// rewriteStepPaths rewrites each step's paths for the directories that moved after the step.
func (c *conn) rewriteStepPaths(steps []*Step) error {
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

// rewriteAppliedPaths rewrites each row's path for the directories that moved after the row's step.
func (c *conn) rewriteAppliedPaths(rows map[scrolls.Key]appliedRow) error {
	all, err := c.movedDirs()
	for _, m := range all {
		for key, r := range rows {
			if r.step <= m.Step {
				r.resource = m.rewriteResource(r.sort, r.resource)
				rows[key] = r
			}
		}
	}
	return err
}

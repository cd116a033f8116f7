package state

import (
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golem/scrolls"
)

// A Level is the severity of a Finding.
type Level string

// Damage is the loss of something that an undo may need. Litter only wastes space.
const (
	Damage Level = "damage"
	Litter Level = "litter"
)

// A Finding is one problem that Check found.
type Finding struct {
	Level  Level
	What   string // the affected row, blob or file
	Detail string
}

// A checker collects findings. Its methods return an error only if they cannot continue checking.
type checker struct {
	c        *conn
	dir      string // the blob directory
	findings []Finding
	blobs    map[string]bool // hashes of the blobs that have a row
}

func (k *checker) addFinding(level Level, what, format string, args ...any) {
	k.findings = append(k.findings, Finding{level, what, fmt.Sprintf(format, args...)})
}

// Check verifies the whole journal: the database's pages and schema, every blob's hash, the logs, all references, and
// that the applied set follows from the steps. Damage that ends a check early is a finding, too.
func (s *store) Check() ([]Finding, error) {
	return read(s, func(c *conn) ([]Finding, error) {
		k := &checker{c: c, dir: s.path + ".blobs", blobs: map[string]bool{}}
		logs := func() error { return s.Logs().check(k) }
		for _, check := range []func() error{k.checkIntegrity, k.checkSchema, k.checkBlobs, k.checkOrphanFiles, k.checkGlyphs, k.checkJSONColumns, k.checkAppliedSet, logs} {
			err := check()
			if damaged, ok := errors.AsType[*DamagedError](err); ok {
				k.addFinding(Damage, "journal", "%s", damaged.What)
			} else if err != nil {
				return nil, err
			}
		}
		return k.findings, nil
	})
}

func (k *checker) checkIntegrity() error {
	err := k.c.query(func(scan scanner) error {
		var line string
		err := scan(&line)
		if err == nil && line != "ok" {
			k.addFinding(Damage, "pages", "%s", line)
		}
		return err
	}, "PRAGMA integrity_check")
	if err != nil {
		return err
	}
	return k.c.query(func(scan scanner) error {
		var table, parent string
		var row sql.NullInt64
		var fk int
		err := scan(&table, &row, &parent, &fk)
		k.addFinding(Damage, fmt.Sprintf("%s %d", table, row.Int64), "it refers to a row of %s that is missing", parent)
		return err
	}, "PRAGMA foreign_key_check")
}

// checkSchema compares the journal's tables, indexes and triggers with those of a new journal.
func (k *checker) checkSchema() error {
	fresh, err := connect(k.c.path, ":memory:", "")
	if err != nil {
		return err
	}
	defer fresh.close()
	if err := runMigrations(fresh, migrations, 0); err != nil {
		return err
	}
	want, err := schemaOf(fresh)
	if err != nil {
		return err
	}
	have, err := schemaOf(k.c)
	if err != nil {
		return err
	}
	for name, sql := range want {
		switch {
		case have[name] == "":
			k.addFinding(Damage, "schema", "%s is missing", name)
		case have[name] != sql:
			k.addFinding(Damage, "schema", "%s is not as golem created it", name)
		}
	}
	for name := range have {
		if want[name] == "" {
			k.addFinding(Litter, "schema", "%s is not golem's", name)
		}
	}
	return nil
}

func schemaOf(c *conn) (map[string]string, error) {
	all := map[string]string{}
	err := c.query(func(scan scanner) error {
		var kind, name, sql string
		err := scan(&kind, &name, &sql)
		all[kind+" "+name] = sql
		return err
	}, "SELECT type, name, sql FROM sqlite_schema WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'")
	return all, err
}

// checkBlobs verifies the size and hash of every blob that has a row.
func (k *checker) checkBlobs() error {
	return k.c.query(func(scan scanner) error {
		var hash string
		var size int64
		var body []byte
		var inline bool
		if err := scan(&hash, &size, &inline, &body); err != nil {
			return err
		}
		k.blobs[hash] = true
		err := k.verifyBlob(hash, size, inline, body)
		if blob, ok := errors.AsType[*BlobError](err); ok {
			k.addFinding(Damage, "blob "+hash, "%s", blob.Why)
			return nil
		}
		return err
	}, "SELECT hash, size, body IS NOT NULL, body FROM blobs ORDER BY hash")
}

func (k *checker) verifyBlob(hash string, size int64, inline bool, body []byte) error {
	if !validHash(hash) {
		return &BlobError{hash, "it is not a hash"}
	}
	if inline {
		return checkBlob(hash, size, body)
	}
	f, err := openBlobFile(k.dir, hash, size)
	if err != nil {
		return err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return fmt.Errorf("read blob: %w", err)
	}
	if hex.EncodeToString(h.Sum(nil)) != hash {
		return &BlobError{hash, "its bytes are not those that were put"}
	}
	return nil
}

// checkOrphanFiles reports files in the blob directory that have no row.
func (k *checker) checkOrphanFiles() error {
	err := filepath.WalkDir(k.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		hash := e.Name()
		if !k.blobs[hash] || path != blobFile(k.dir, hash) {
			k.addFinding(Litter, "file "+path, "no blob of the journal lies there")
		}
		return nil
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, fs.ErrPermission):
		return err
	}
	return wrap(err, "check blobs")
}

// checkGlyphs verifies each glyph's digest, and that the source files of glyphs in use are stored as blobs.
func (k *checker) checkGlyphs() error {
	inForce, err := k.glyphsInUse()
	if err != nil {
		return err
	}
	return k.c.query(func(scan scanner) error {
		var id int64
		var digest string
		var body []byte
		if err := scan(&id, &digest, &body); err != nil {
			return err
		}
		what := fmt.Sprintf("glyph %d", id)
		if hashOf(body) != digest {
			k.addFinding(Damage, what, "it is not what was stored")
		}
		g, err := scrolls.UnmarshalStored(body)
		if err != nil {
			k.addFinding(Damage, what, "it cannot be decoded")
			return nil
		}
		if inForce[id] {
			k.requireBlobs(fmt.Sprintf("%s, %s,", what, g.Key), fileRefs(g))
		}
		return nil
	}, "SELECT id, digest, body FROM glyphs ORDER BY id")
}

// glyphsInUse returns the ids of the glyphs that are applied, or declared by a revision.
func (k *checker) glyphsInUse() (map[int64]bool, error) {
	ids, err := querySet[int64](k.c, "SELECT glyph FROM applied")
	if err != nil {
		return nil, err
	}
	return ids, k.c.query(func(scan scanner) error {
		var id int64
		var body []byte
		if err := scan(&id, &body); err != nil {
			return err
		}
		var declared []declaredBody
		if err := json.Unmarshal(body, &declared); err != nil {
			k.addFinding(Damage, fmt.Sprintf("revision %d", id), "what it declares cannot be decoded")
		}
		for _, d := range declared {
			for _, g := range slices.Concat(d.Glyphs, d.Checks) {
				ids[g] = true
				if there, err := k.c.queryInt("SELECT 1 FROM glyphs WHERE id = ?", g); err != nil {
					return err
				} else if there == 0 {
					k.addFinding(Damage, fmt.Sprintf("revision %d", id), "it refers to glyph %d, which is missing", g)
				}
			}
		}
		return nil
	}, "SELECT id, declared FROM revisions")
}

func (k *checker) requireBlobs(what string, hashes []string) {
	for _, hash := range hashes {
		if !k.blobs[hash] {
			k.addFinding(Damage, what, "it refers to blob %s, which is missing", hash)
		}
	}
}

// jsonColumns has a query for each column that holds JSON. Each selects a name for the row, the JSON, and whether
// the JSON is a record.
var jsonColumns = []struct{ what, query string }{
	{"record", "SELECT sort || ':' || resource, body, 1 FROM records"},
	{"ledger", "SELECT sort || ':' || resource, body, 0 FROM ledger"},
	{"kept", "SELECT id, node, 0 FROM kept"},
	{"step", "SELECT id, before, 1 FROM steps"},
	{"step", "SELECT id, after, 1 FROM steps"},
	{"step", "SELECT id, inverse, 0 FROM steps"},
	{"step", "SELECT id, expect, 0 FROM steps"},
	{"step", "SELECT id, ledger, 0 FROM steps"},
	{"step", "SELECT step, amend, 0 FROM step_ends"},
	{"step", "SELECT step, amend ->> 'record', 1 FROM step_ends WHERE json_valid(amend)"},
	{"leaf end", "SELECT id, body, 0 FROM leaf_ends"},
	{"revision", "SELECT id, leaves, 0 FROM revisions"},
	{"revision", "SELECT id, counts, 0 FROM revisions"},
	{"due", "SELECT name, body, 0 FROM due"},
	{"pending", "SELECT id, body, 0 FROM pending"},
}

// checkJSONColumns checks that the JSON in jsonColumns is valid, and that the blobs that it refers to exist. For
// records, it also checks the glyphs and lineages.
func (k *checker) checkJSONColumns() error {
	d, err := newDecoder(k.c)
	if err != nil {
		return err
	}
	return eachJSONValue(k.c, func(what string, body []byte, record bool) {
		if !json.Valid(body) {
			k.addFinding(Damage, what, "it cannot be decoded")
			return
		}
		k.requireBlobs(what, blobsIn(body))
		if !record || string(body) == "null" {
			return
		}
		if _, err := d.decodeRecord("", what, body); err != nil {
			why := err.Error()
			if damaged, ok := errors.AsType[*DamagedError](err); ok {
				why = damaged.What
			}
			k.addFinding(Damage, what, "%s", strings.TrimPrefix(why, "the record of "))
		}
	})
}

// eachJSONValue calls use for each non-NULL value in jsonColumns, with its row's name and whether it is a record.
func eachJSONValue(c *conn, use func(what string, body []byte, record bool)) error {
	for _, column := range jsonColumns {
		err := c.query(func(scan scanner) error {
			var row string
			var body []byte
			var record bool
			err := scan(&row, &body, &record)
			if err == nil && body != nil {
				use(column.what+" "+row, body, record)
			}
			return err
		}, column.query)
		if err != nil {
			return err
		}
	}
	return nil
}

// checkAppliedSet recomputes the applied table from the steps, and reports the rows that differ.
func (k *checker) checkAppliedSet() error {
	want, err := computeApplied(k.c, "")
	if err != nil {
		return err
	}
	have := map[scrolls.Key]appliedRow{}
	err = k.c.query(func(scan scanner) error {
		var r appliedRow
		err := scan(&r.key, &r.lineage, &r.leaf, &r.glyph, &r.sort, &r.resource, &r.step, &r.position, &r.revision, &r.changed)
		have[r.key] = r
		return err
	}, "SELECT key, lineage, leaf, glyph, sort, resource, step, position, revision, changed FROM applied")
	if err != nil {
		return err
	}
	maps.DeleteFunc(have, func(key scrolls.Key, r appliedRow) bool {
		same := want[key] == r
		if same {
			delete(want, key)
		}
		return same
	})
	maps.Copy(have, want) // only the differing rows are left in both maps
	for _, key := range slices.Sorted(maps.Keys(have)) {
		k.addFinding(Damage, "applied "+string(key), "it is not what the steps add up to")
	}
	return nil
}

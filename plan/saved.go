package plan

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"filippo.io/age"

	"golem/reconcilers/host"
	"golem/scrolls"
)

// A plan file has three parts:
//   - a line with the magic string, the format version and the file's length;
//   - the SavedHead as one line of JSON, without secrets;
//   - the SavedBody and its files, encrypted with age to a key in the journal.
//
// The body contains a token from the journal, which proves that golem wrote the file, and a hash of the head.
const (
	planFileMagic   = "golem-plan"
	planFileVersion = 1
	firstLineFormat = "%s %d %019d\n"
)

// A SavedHead is the unencrypted part of a plan file.
type SavedHead struct {
	Golem    string `json:"golem"` // golem's version
	Made     string `json:"made"`
	Command  string `json:"command"`
	Lineage  string `json:"lineage"`
	Source   string `json:"source"`
	Host     string `json:"host"`
	Machine  string `json:"machine"`
	Root     string `json:"root"`
	Journal  string `json:"journal"` // the journal's ID
	Revision int    `json:"revision"`
	View     *View  `json:"view"`
	Document any    `json:"document"` // the plan's Document; OpenSaved leaves it as raw JSON
}

// A SavedBody is the encrypted part of a plan file. It holds everything needed to apply the plan.
type SavedBody struct {
	HeadHash  string                    `json:"head"`
	Token     string                    `json:"token"`
	Scroll    *scrolls.Scroll           `json:"scroll"` // nil for a destroy
	Policies  map[string]scrolls.Policy `json:"policies"`
	Clone     json.RawMessage           `json:"clone,omitempty"` // the state of the scroll's git clone
	Digest    string                    `json:"digest"`
	NoObserve bool                      `json:"blind"`
	Destroy   bool                      `json:"destroy"`
	Choice    *Choice                   `json:"choice"`
	Prints    []Fingerprint             `json:"prints"`
	Blobs     []SavedBlob               `json:"blobs"`
	// Exact holds the attributes that JSON cannot represent exactly, by index in glyphsAndChecks.
	Exact map[int]scrolls.ExactAttrs `json:"exact,omitempty"`
	// Tried holds the results of the command glyphs that were test-run to preview their changes, by resource sort.
	Tried map[string]json.RawMessage `json:"tried,omitempty"`
	// Inputs allows reloading the scroll, to detect whether it has changed since the plan.
	Inputs SavedInputs `json:"inputs"`
}

// SavedInputs holds the arguments with which a scroll was loaded.
type SavedInputs struct {
	Path      string   `json:"path"` // an absolute path
	Name      string   `json:"name"`
	Vars      []string `json:"vars"`
	VarFiles  []string `json:"var_files"` // absolute paths
	Environ   []string `json:"environ"`
	Inventory string   `json:"inventory,omitempty"` // an absolute path
	// Piped holds the content of the VarFiles that were pipes, keyed by their names on the command line.
	Piped map[string][]byte `json:"piped,omitempty"`
	// Sources is a digest of the scroll's files. It replaces all other fields if another machine loaded the scroll.
	Sources string `json:"sources,omitempty"`
}

// A SavedBlob identifies a local file whose content is embedded in the plan file.
type SavedBlob struct {
	Hash string `json:"hash"`
	Size int64  `json:"size"`

	path string
}

// A SealKey encrypts and authenticates plan files. It is stored in the journal.
type SealKey struct {
	Identity string `json:"identity"`
	Token    string `json:"token"`
}

// NewSealKey generates a random key.
func NewSealKey() (SealKey, error) {
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return SealKey{}, fmt.Errorf("make a key for plan files: %w", err)
	}
	token := make([]byte, 32)
	if _, err := rand.Read(token); err != nil {
		return SealKey{}, fmt.Errorf("make a key for plan files: %w", err)
	}
	return SealKey{id.String(), hex.EncodeToString(token)}, nil
}

// Collect lists in b.Blobs the local files that the glyphs use, and replaces their paths in Glyph.Files with hashes. It
// fails if a file has changed since the scroll was loaded.
func (b *SavedBody) Collect() error {
	if b.Scroll == nil {
		return nil
	}
	have := map[string]bool{}
	for _, g := range b.Scroll.Glyphs() {
		for name, path := range g.Files {
			hash, size, err := hashFile(path)
			if err != nil {
				return fmt.Errorf("save the plan: %w", err)
			}
			if !containsString(map[string]any(g.Attrs), hash) {
				return fmt.Errorf("save the plan: %s of %s has changed since it was planned", path, g.Key)
			}
			g.Files[name] = hash
			if !have[hash] {
				have[hash] = true
				b.Blobs = append(b.Blobs, SavedBlob{hash, size, path})
			}
		}
	}
	return nil
}

// AddFiles adds local files to the body. files maps content hashes to paths.
func (b *SavedBody) AddFiles(files map[string]string) error {
	for _, hash := range slices.Sorted(maps.Keys(files)) {
		if slices.ContainsFunc(b.Blobs, func(blob SavedBlob) bool { return blob.Hash == hash }) {
			continue
		}
		st, err := os.Stat(files[hash])
		if err != nil {
			return fmt.Errorf("save the plan: %w", err)
		}
		b.Blobs = append(b.Blobs, SavedBlob{hash, st.Size(), files[hash]})
	}
	return nil
}

// containsString reports whether v, or any value nested in it, equals text.
func containsString(v any, text string) bool {
	within := func(e any) bool { return containsString(e, text) }
	switch v := v.(type) {
	case string:
		return v == text
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(v)), within)
	case []any:
		return slices.ContainsFunc(v, within)
	}
	return false
}

func hashFile(path string) (string, int64, error) {
	f, err := scrolls.OpenContent(path)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	h := sha256.New()
	size, err := io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), size, err
}

// Save writes a plan file atomically. Under sudo, the file belongs to the user who ran sudo.
func Save(file string, head SavedHead, body SavedBody, key SealKey) error {
	if err := save(file, head, body, key); err != nil {
		return fmt.Errorf("save the plan to %s: %w", file, err)
	}
	return nil
}

func save(file string, head SavedHead, body SavedBody, key SealKey) error {
	if st, err := os.Lstat(file); err == nil && !(st.Mode().IsRegular() && IsSaved(file)) {
		return errors.New("something else is there already, and stays")
	}
	return host.ReplaceFile(file, ".golem-plan-*", func(tmp *os.File) error {
		return errors.Join(writePlanFile(tmp, head, body, key), host.GiveToSudoCaller(tmp), tmp.Sync())
	})
}

func writePlanFile(f *os.File, head SavedHead, body SavedBody, key SealKey) error {
	if _, err := fmt.Fprintf(f, firstLineFormat, planFileMagic, planFileVersion, 0); err != nil {
		return err
	}
	hash := sha256.New()
	if err := writeStream(io.MultiWriter(f, hash), head, ""); err != nil {
		return err
	}
	if _, err := f.WriteString("\n"); err != nil {
		return err
	}
	body.HeadHash, body.Token = hex.EncodeToString(hash.Sum(nil)), key.Token
	body.storeExactAttrs()
	if err := writeEncryptedBody(f, body, key); err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(fmt.Appendf(nil, firstLineFormat, planFileMagic, planFileVersion, size), 0)
	return err
}

// writeEncryptedBody writes the body followed by its files, encrypted to key.
func writeEncryptedBody(f io.Writer, body SavedBody, key SealKey) error {
	id, err := age.ParseX25519Identity(key.Identity)
	if err != nil {
		return err
	}
	w, err := age.Encrypt(f, id.Recipient())
	if err != nil {
		return err
	}
	if err := WriteJSONLine(w, body); err != nil {
		return err
	}
	for _, blob := range body.Blobs {
		src, err := scrolls.OpenContent(blob.path)
		if err != nil {
			return err
		}
		h := sha256.New()
		n, err := io.Copy(io.MultiWriter(w, h), src)
		if err = errors.Join(err, src.Close()); err != nil {
			return err
		}
		if n != blob.Size || hex.EncodeToString(h.Sum(nil)) != blob.Hash {
			return fmt.Errorf("%s has changed since it was planned", blob.path)
		}
	}
	return w.Close()
}

package varscmd

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/scrolls/agefile"
)

// findTarget returns the file of which ours and theirs are git's temporary copies, because that file's directory decides
// the recipients. Unless git knows exactly one such file, it returns the name and path of ours.
func findTarget(ctx context.Context, ours, theirs *varFile) *varFile {
	var names []string
	if strings.HasPrefix(ours.name, ".merge_file_") {
		if names = namesInIndex(ctx, ours); len(names) == 0 { // git is merging several common ancestors
			names = namesInHistory(ctx, theirs)
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) != 1 {
		return &varFile{name: ours.name, path: ours.path}
	}
	return &varFile{name: names[0], path: filepath.Join(filepath.Dir(ours.path), names[0])}
}

// namesInIndex returns the files in git's index that have the content of f.
func namesInIndex(ctx context.Context, f *varFile) (names []string) {
	blob := blobID(ctx, f)
	for _, entry := range gitRecords(ctx, "ls-files", "--stage", "-z") { // MODE BLOB STAGE<tab>NAME
		if about, name, _ := strings.Cut(entry, "\t"); strings.Contains(about, " "+blob+" ") {
			names = append(names, name)
		}
	}
	return names
}

// namesInHistory returns the files that had the content of f in an ancestor of HEAD.
func namesInHistory(ctx context.Context, f *varFile) []string {
	return gitRecords(ctx, "log", "-m", "--format=", "--name-only", "--no-renames", "--no-show-signature", "-z", "--find-object="+blobID(ctx, f))
}

func blobID(ctx context.Context, f *varFile) string {
	return strings.TrimSpace(strings.Join(gitRecords(ctx, "hash-object", "--no-filters", f.name), ""))
}

// gitRecords returns git's output, divided at NUL bytes. It returns nil if git fails.
func gitRecords(ctx context.Context, args ...string) []string {
	out, err := exec.CommandContext(ctx, "git", args...).Output()
	if err != nil {
		return nil
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })
}

// A recipientChoice says who reads the result of a merge.
type recipientChoice struct {
	recipients *agefile.Recipients
	isInDoubt  bool // a key is left out because a side does not list its recipients
	lacksKeys  bool // a key is left out that a side may have added
}

// chooseRecipients returns the keys of recipients.txt that can read both sides, or that one side has added.
//
// While git runs its driver, the work tree still has our recipients.txt, so only their file tells that they have removed a
// key. But a key that only their file names gets no access, since no review shows a file's header.
func (m *merging) chooseRecipients() (*recipientChoice, error) {
	listed, err := findRecipients(m.target)
	if err != nil {
		return nil, err
	}
	c := &recipientChoice{recipients: &agefile.Recipients{Path: listed.Path}}
	for _, key := range listed.All {
		base, ours, theirs := m.accessTo(m.base, key), m.accessTo(m.ours, key), m.accessTo(m.theirs, key)
		readsBoth, readsOne := ours == agefile.Granted && theirs == agefile.Granted, ours == agefile.Granted || theirs == agefile.Granted
		switch {
		case readsBoth, readsOne && base == agefile.Denied:
			c.recipients.All = append(c.recipients.All, key)
		case ours != agefile.Denied && theirs != agefile.Denied:
			c.isInDoubt = true
		case base != agefile.Granted || m.base.header == nil:
			c.lacksKeys = true
		}
	}
	if m.theirs.header != nil && m.theirs.header.MayAdd(m.base.header, listed, m.keys.Keys) {
		c.lacksKeys = true
	}
	if probe, err := c.recipients.Encrypt(nil, true); err == nil {
		if _, err := m.keys.Decrypt(m.target.name, probe); err == nil {
			return c, nil
		}
	}
	return nil, phrases.WithHint("merge "+m.target.name+": your key is not among those in "+listed.Path+" that both sides keep, so the file stays as it is on our side",
		"once that list is merged and has your key, run: "+m.gitCommand("checkout", "--merge")+" && "+m.gitCommand("add"))
}

// accessTo returns whether key can read a version. Clear text, and the empty base of a new file, are open to every key.
func (m *merging) accessTo(v *version, key agefile.Recipient) agefile.Access {
	if v.header == nil {
		return agefile.Granted
	}
	return v.header.AccessOf(key, m.keys.Keys)
}

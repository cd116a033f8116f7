package user

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/state"
)

// keysPath returns the real path of a user's authorized_keys. It refuses symbolic links, hard links and other users'
// files: the user may have planted them to make golem write somewhere else.
func keysPath(w *port.World, s userState) (string, error) {
	at, err := w.Resolve(s.home(), true)
	if err != nil {
		return "", err
	}
	for _, p := range []string{path.Join(at.Real, sshDir), path.Join(at.Real, sshDir, keysName)} {
		n, err := w.Look(p)
		if err != nil {
			return "", err
		}
		want := map[bool]host.Type{true: host.Dir, false: host.File}[path.Base(p) == sshDir]
		if n.Type != host.Absent && n.Type != want {
			return "", fmt.Errorf("%s is a %s, not a %s: golem writes no keys there", host.Quoted(p), n.Type, want)
		}
		if n.Type == host.File && n.Links > 1 {
			return "", fmt.Errorf("%s has other names (hard links): golem writes no keys there", host.Quoted(p))
		}
		hasTrustedOwner := n.UID == s.uid() || n.UID == w.Host.UID || n.UID == 0
		if n.Type != host.Absent && !hasTrustedOwner {
			return "", fmt.Errorf("%s belongs to %s, not to the user or to root: golem writes no keys there", host.Quoted(p), w.Host.UserName(n.UID))
		}
	}
	return path.Join(at.Real, sshDir, keysName), nil
}

// exceptOwnKeys filters a list of files and processes that block a user's removal. It drops authorized_keys and the .ssh
// directory if golem removes them together with the user.
func exceptOwnKeys(w *port.World, use []string, now, to userState) []string {
	if now.Keys == nil || to.Keys != nil {
		return use
	}
	file, err := keysPath(w, now)
	if err != nil {
		return use
	}
	dir, _ := host.Split(file)
	return slices.DeleteFunc(use, func(what string) bool {
		return what == host.Quoted(file) || (what == host.Quoted(dir) && now.MadeSSH)
	})
}

// keyLines splits the text of an authorized_keys into lines.
func keyLines(text string) []string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, strings.TrimRight(line, "\r\n"))
	}
	return lines
}

func hasKey(text *string, key string) bool {
	return text != nil && slices.Contains(keyLines(*text), key)
}

// keyIn returns the public key in a line of authorized_keys, without options and comment, or "" if there is none.
func keyIn(line string) string {
	if strings.HasPrefix(strings.TrimLeft(line, " \t"), "#") {
		return ""
	}
	return strings.Trim(publicKey().FindString(line), ` ,"`)
}

// otherLine searches the text of an authorized_keys for the given public key with different options or another comment.
// It returns the first such line, or "". It ignores the lines that golem added (own).
func otherLine(text *string, key string, own []string) string {
	if text == nil {
		return ""
	}
	for _, line := range keyLines(*text) {
		if line != key && keyIn(line) == keyIn(key) && !slices.Contains(own, line) {
			return line
		}
	}
	return ""
}

// withLine returns the text with the first occurrence of the old line replaced by the given new line.
func withLine(text *string, old, line string) *string {
	lines := strings.SplitAfter(*text, "\n")
	for i, l := range lines {
		if rest, ok := strings.CutPrefix(l, old); ok && strings.TrimRight(rest, "\r\n") == "" {
			lines[i] = line + rest
			break
		}
	}
	next := strings.Join(lines, "")
	return &next
}

// withKey returns text with key appended as a line.
func withKey(text *string, key string) *string {
	next := key + "\n"
	if text != nil && *text != "" {
		next = strings.TrimSuffix(*text, "\n") + "\n" + next
	}
	return &next
}

// withoutKey returns text without the last line that equals key.
func withoutKey(text *string, key string) *string {
	if text == nil {
		return nil
	}
	lines := strings.SplitAfter(*text, "\n")
	for i, line := range slices.Backward(lines) {
		if strings.TrimRight(line, "\r\n") == key && line != "" {
			next := strings.Join(slices.Delete(lines, i, i+1), "")
			return &next
		}
	}
	return text
}

// HasKeys reports whether a user's authorized_keys holds a public key.
func HasKeys(ctx context.Context, w *port.World, name string) bool {
	s, err := users{}.Look(ctx, w, name)
	return err == nil && s.Keys != nil && slices.ContainsFunc(keyLines(*s.Keys), publicKey().MatchString)
}

// authorizedKeys plans the content of the user's authorized_keys.
func (t *turn) authorizedKeys() error {
	want := t.args().keys()
	madeSSH := t.to.MadeSSH
	t.removeUndeclaredKeys()
	if len(want) == 0 {
		return nil
	}
	t.to.MadeSSH = madeSSH // the directory stays for the new keys
	bad := func(err error) error {
		return &port.AttrError{Attr: "authorized_keys", Summary: "SSH keys cannot be installed", Err: err}
	}
	if !t.to.HomeExists {
		return bad(fmt.Errorf("the home of %s, %s, is not there", t.v.Resource, host.Quoted(passwd.Field(t.to.Passwd, passwd.PasswdHome))))
	}
	file, err := keysPath(t.w, t.to)
	if err != nil {
		return bad(err)
	}
	if t.w.Needed(file) {
		return bad(fmt.Errorf("another glyph declares %s, too: write the keys in one place", host.Quoted(file)))
	}
	dir, _ := host.Split(file)
	if n, err := t.w.Look(dir); err != nil {
		return err
	} else if n.Type == host.Absent {
		t.to.MadeSSH = true
	}
	var added, replaced int
	for _, key := range want {
		if hasKey(t.to.Keys, key) {
			continue
		}
		added++
		old := otherLine(t.to.Keys, key, slices.Concat(want, t.to.AddedKeys))
		if old != "" {
			replaced++
		}
		t.addKey(key, old)
	}
	if added > 0 {
		t.say("%s in %s", phrases.Counted(added, "key"), host.Quoted(file))
		if replaced > 0 {
			t.say("in place of %s of the same key with other options", phrases.Counted(replaced, "line"))
		}
		t.setKeysTime()
	}
	return nil
}

// addKey adds a declared key to authorized_keys, in place of the line old unless that is "". A repair leaves the undo as it
// is: a key that was there before golem stays, and a line that somebody wrote by hand goes to a backup.
func (t *turn) addKey(key, old string) {
	if old != "" {
		t.to.Keys = withLine(t.to.Keys, old, key)
	} else {
		t.to.Keys = withKey(t.to.Keys, key)
	}
	left := t.v.Left
	wasApplied := slices.Contains(t.oldArgs().keys(), key) && hasKey(left.Keys, key)
	if wasApplied && left.home() == t.to.home() {
		t.to.backsUpKeys = t.to.backsUpKeys || old != ""
		if slices.Equal(sortedLines(*t.to.Keys), sortedLines(*left.Keys)) {
			t.to.Keys = left.Keys // it has the original order
		}
		return
	}
	if old != "" {
		if t.to.ReplacedKeys == nil {
			t.to.ReplacedKeys = map[string]string{}
		}
		t.to.ReplacedKeys[key] = old
	}
	if !slices.Contains(t.to.AddedKeys, key) {
		t.to.AddedKeys = append(t.to.AddedKeys, key)
	}
}

func sortedLines(text string) []string { return slices.Sorted(slices.Values(keyLines(text))) }

// noteKeysBackup lists in the plan the backup of an authorized_keys in which a repair replaces a line.
func noteKeysBackup(w *port.World, t *port.Turn, m userChange) error {
	if !m.To.backsUpKeys || m.From.Keys == nil {
		return nil
	}
	file, err := keysPath(w, m.To)
	if err == nil {
		t.BacksUp = append(t.BacksUp, port.KeptNote(file, host.FileNode([]byte(*m.From.Keys)), "changed by hand since golem wrote it"))
	}
	return err
}

// removeUndeclaredKeys removes the keys that golem added and that the glyph no longer declares.
func (t *turn) removeUndeclaredKeys() {
	want := t.args().keys()
	t.removeKeys(slices.DeleteFunc(slices.Clone(t.to.AddedKeys), func(key string) bool { return slices.Contains(want, key) }))
}

// removeKeys removes keys that golem added.
func (t *turn) removeKeys(keys []string) {
	var gone int
	for _, key := range slices.Clone(keys) {
		t.to.AddedKeys = slices.DeleteFunc(t.to.AddedKeys, func(a string) bool { return a == key })
		if hasKey(t.to.Keys, key) {
			if old, ok := t.to.ReplacedKeys[key]; ok {
				t.to.Keys = withLine(t.to.Keys, key, old)
			} else {
				t.to.Keys = withoutKey(t.to.Keys, key)
			}
			gone++
		}
		delete(t.to.ReplacedKeys, key)
	}
	if gone == 0 {
		return
	}
	t.say("%s removed", phrases.Counted(gone, "key"))
	found := t.foundKeys().Keys
	if *t.to.Keys == "" && found == nil {
		t.to.Keys, t.to.MadeSSH = nil, false
	} else if found != nil && (*t.to.Keys+"\n" == *found || *t.to.Keys == *found+"\n") {
		text := *found // restore the exact text from before golem, which differs only in the final line break
		t.to.Keys = &text
	}
	t.setKeysTime()
}

// setKeysTime plans to restore the mtime of authorized_keys if the file gets its original content again.
func (t *turn) setKeysTime() {
	t.to.KeysTime = 0
	if found := t.foundKeys(); found.Keys != nil && t.to.Keys != nil && *found.Keys == *t.to.Keys {
		t.to.KeysTime = found.Time
	}
}

// writeKeyFile applies an edit to the authorized_keys in a user's home. It preserves other people's changes.
func writeKeyFile(ctx context.Context, w *port.World, store port.Store, step *state.Step, now userState, e keysEdit) error {
	text := mergeKeys(e.from, e.to, now.Keys)
	unmakes := text == nil && e.unmakes
	keepsTime := text == nil || e.time == 0 || e.time == now.KeysTime
	same := sameKeys(text, now.Keys) && !unmakes && keepsTime
	file, err := keysPath(w, now)
	if err != nil {
		if same {
			return nil // golem would refuse to write to this path, but the keys need no change
		}
		return err
	}
	dir, _ := host.Split(file)
	there, err := w.Look(dir)
	if err != nil {
		return err
	}
	b := replace.NewBatch(w.Host, w.Blobs, port.KeeperFor(store, step), 1)
	defer b.Close()
	err = b.Put(ctx, file, replace.TempNameAfter(file), func(s *replace.Replacement) {
		if now.Keys != nil && !e.backsUp {
			s.Known = host.FileNode([]byte(*now.Keys)).Hash // no backup is needed, because the journal already has the old keys
		}
		switch {
		case same:
		case text == nil:
			s.To = host.Nothing()
		default:
			s.Write([]byte(*text), now.uid(), now.gid())
			if sameKeys(text, e.to) {
				s.To.Mtime = e.time
			}
			if there.Type != host.Dir {
				s.Parents = []replace.PathNode{{Path: dir, Node: dirNode(0o700, now.uid(), now.gid())}}
			}
		}
	})
	if err != nil || !unmakes {
		return err
	}
	return b.RemoveMade([]string{dir})
}

func sameKeys(a, b *string) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// mergeKeys is a three-way merge of authorized_keys. It finds the lines that were added or removed between the first two
// texts, and makes the same changes to the third, the file's current text. nil means a missing file.
func mergeKeys(from, to, now *string) *string {
	if sameKeys(from, now) {
		return to
	}
	text := now
	if from != nil {
		for _, key := range keyLines(*from) {
			if !hasKey(to, key) {
				text = withoutKey(text, key)
			}
		}
	}
	if to != nil {
		for _, key := range keyLines(*to) {
			if !hasKey(from, key) && !hasKey(text, key) {
				text = withKey(text, key)
			}
		}
	}
	if text != nil && *text == "" && to == nil {
		return nil
	}
	return text
}

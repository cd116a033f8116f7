package varscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golem/commands/command"
	"golem/internal/phrases"
	"golem/scrolls"
	"golem/scrolls/agefile"
)

// A rekeying holds the files of one golem vars rekey, which reads all of them before it writes one.
type rekeying struct {
	keys    *keyring
	isCheck bool // --check: files may stay encrypted, so their text may be nil
	files   []openedFile
	others  []string // encrypted files that may be anything, like a backup
}

type openedFile struct {
	*varFile
	text       []byte
	recipients *agefile.Recipients
}

func (opts *options) rekey(ctx context.Context, env *command.Env) error {
	if opts.check && opts.force {
		return env.Usagef("--check encrypts nothing, so it does not go with --force")
	}
	keys, err := opts.readKeys(env)
	if err != nil {
		return err
	}
	paths := env.Args.Slice()
	if len(paths) == 0 {
		paths = []string{"."}
	}
	r := &rekeying{keys: keys, isCheck: opts.check}
	for _, path := range paths {
		err = errors.Join(err, r.addPath(ctx, path))
	}
	if err != nil {
		return err
	}
	for _, name := range r.others {
		env.UI.Warn("note: ", name+" is left out: your key does not open it, or it holds no variables")
	}
	if len(r.files) == 0 {
		return phrases.WithHint("rekey "+strings.Join(paths, ", ")+": there is no encrypted file of variables", "golem vars edit FILE creates one")
	}
	if r.isCheck {
		return r.check(env.UI)
	}
	for i, f := range r.files {
		err := f.save(f.text, f.recipients)
		if err != nil && i > 0 {
			env.UI.PrintError(phrases.WrapWithHint(err, "the remaining files still have their old recipients; run this command again"))
			return command.ExitPartial
		}
		if err != nil {
			return err
		}
		_ = env.UI.WarnIfPrintFailed(env.UI.PrintSentence(describeSaved(f.varFile, f.recipients))) // always nil
	}
	return nil
}

// addPath adds a file, or the encrypted files of variables below a directory, except those in hidden directories.
func (r *rekeying) addPath(ctx context.Context, root string) error {
	st, err := os.Stat(root)
	if err != nil {
		return phrases.WrapWithHint(fmt.Errorf("read variables %s: %w", root, errors.Unwrap(err)), "check the path")
	}
	if !st.IsDir() {
		return r.addFile(root, true)
	}
	var failures error
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(root, name)
		switch {
		case err != nil:
			return fmt.Errorf("search %s: %w", root, err)
		case entry.IsDir() && name != "." && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case entry.Type().IsRegular() && mayBeEncrypted(path):
			failures = errors.Join(failures, r.addFile(path, isNamedLikeVariables(path)))
		}
		return ctx.Err()
	})
	return errors.Join(failures, err)
}

func isNamedLikeVariables(path string) bool {
	path, _, _ = strings.Cut(filepath.Base(path), draftInfix)
	return slices.Contains([]string{".hcl", ".tfvars", ".json"}, filepath.Ext(strings.TrimSuffix(path, ".age")))
}

// isFromGolem reports whether golem has encrypted f, so that it holds variables.
func isFromGolem(f *varFile) bool {
	header, err := agefile.ReadHeader(f.name, f.content)
	return err == nil && header.ListsRecipients()
}

// mayBeEncrypted reports whether a file begins like an age file. If it cannot be read, its name decides.
func mayBeEncrypted(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return isNamedLikeVariables(path) || filepath.Ext(path) == ".age"
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 512))
	return err != nil || agefile.IsEncrypted(head)
}

// addFile decrypts a file. Unless isCertain, a file that cannot be read or holds no variables goes to r.others.
func (r *rekeying) addFile(name string, isCertain bool) error {
	f, err := readVarFile(name)
	if err == nil && !f.isEncrypted() {
		return phrases.WithHint("rekey "+name+": it is not encrypted", varsCommand("edit", name)+" encrypts it")
	}
	var text []byte
	if err == nil {
		text, err = r.keys.Decrypt(name, f.content)
	}
	isLockedInCheck := r.isCheck && agefile.IsLocked(err)
	if isLockedInCheck && (isCertain || isFromGolem(f)) { // its header is enough for a check
		err, isCertain = nil, true
	}
	needsKey := r.keys.path == "" && !isLockedInCheck
	switch {
	case err != nil && (isCertain || needsKey):
		return err
	case f != nil && agefile.CheckMerged(name, f.content) != nil:
		return err
	case !isCertain && (err != nil || scrolls.CheckVariableFile(name, text) != nil):
		r.others = append(r.others, name)
		return nil
	case slices.ContainsFunc(r.files, func(other openedFile) bool { return other.path == f.path }):
		return nil
	}
	find := r.keys.recipientsOf
	if r.isCheck {
		find = findRecipients
	}
	recipients, err := find(f)
	r.files = append(r.files, openedFile{f, text, recipients})
	return err
}

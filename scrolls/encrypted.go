package scrolls

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/hcl/v2"

	"golem/scrolls/agefile"
)

// readVariables reads a variable file, and decrypts it with the user's keys if needed. sealed reports that the file was
// encrypted, which makes all its values sensitive.
func (s *sourceFiles) readVariables(name string) (src []byte, sealed bool, err error) {
	if s.opts.Piped != nil && slices.Contains(s.opts.VarFiles, name) {
		src, err = s.opts.Piped(name)
	}
	if src == nil && err == nil {
		s.trackPath(name)
		src, err = readBytes("variables", name)
	}
	if err != nil {
		return nil, false, err
	}
	if sealed = agefile.IsEncrypted(src); sealed {
		if err := agefile.CheckMerged(name, src); err != nil {
			return nil, true, err
		}
		if src, err = s.decrypt(name, src); err != nil {
			return nil, true, err
		}
	}
	return src, sealed, nil
}

// CheckKey returns Load's "no key" error early, if a variable file for the scroll at path is encrypted and o.Identity
// is empty. It leaves all other errors to Load.
func CheckKey(path string, o Options) error {
	if o.Identity != "" {
		return nil
	}
	s := &sourceFiles{opts: &o}
	_, files, _ := s.findFiles(path)
	if o.Member != nil {
		for _, source := range o.Member.vars {
			files = append(files, source.files...)
		}
	}
	for _, name := range append(files, o.VarFiles...) {
		if _, _, err := s.readVariables(name); agefile.IsLocked(err) {
			return err
		}
	}
	return nil
}

// CheckNeededKey is like CheckKey, but ignores the files that Load would skip because of o.Name.
func CheckNeededKey(path string, o Options) error {
	locked := CheckKey(path, o)
	if locked == nil || !o.isNamed() {
		return locked
	}
	l, hasSecret := newLoader(o), false
	_, err := l.run(func() error {
		root, _, err := l.files.parseScroll(path)
		if root != nil {
			l.exprs.enterRoot(l.files.dir, root)
			hasSecret = slices.ContainsFunc(l.variables.declareVariables(root), func(v *variable) bool { return v.isSensitive })
		}
		return err
	})
	if err == nil && hasSecret {
		return locked
	}
	o.Member = nil // Load reports err
	return CheckKey(path, o)
}

// skipsLockedFile reports whether the load may go on without a file of the inventory that the user cannot decrypt, and warns if so.
// Such a file serves all scrolls of a host, and --name may select one that needs no secret.
func (r *variableReader) skipsLockedFile(name string, known map[string]*variable) bool {
	hasSecret := slices.ContainsFunc(slices.Collect(maps.Values(known)), func(v *variable) bool { return v.isSensitive })
	if !r.opts.isNamed() || hasSecret {
		return false
	}
	r.log.warn("Variable file is skipped",
		name+" is skipped: no key of yours opens it, and the scroll declares no sensitive variable. "+
			"If the file sets a variable of this scroll, write sensitive = true in that variable.",
		hcl.Range{Filename: name, Start: hcl.InitialPos, End: hcl.InitialPos})
	return true
}

// decrypt decrypts a file with the keys in Options.Identity.
func (s *sourceFiles) decrypt(name string, src []byte) ([]byte, error) {
	path, read := s.opts.Identity, s.opts.ReadIdentity
	if path == "" {
		return nil, agefile.NoKeyError(name)
	}
	s.trackPath(path)
	if read == nil {
		read = func() ([]byte, error) { return agefile.ReadKeyFile(path) }
	}
	text, err := read()
	if err != nil {
		return nil, fmt.Errorf("read identity %s: %w", path, unwrapPathError(err))
	}
	keys, err := agefile.ParseKeys(path, text)
	if err != nil {
		return nil, err
	}
	return keys.Decrypt(name, src)
}

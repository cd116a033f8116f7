package scrolls

import (
	"fmt"
	"os"
	"slices"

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
		if _, sealed, _ := s.readVariables(name); sealed {
			return agefile.NoKeyError(name)
		}
	}
	return nil
}

// decrypt decrypts a file with the keys in Options.Identity.
func (s *sourceFiles) decrypt(name string, src []byte) ([]byte, error) {
	path, read := s.opts.Identity, s.opts.ReadIdentity
	if path == "" {
		return nil, agefile.NoKeyError(name)
	}
	s.trackPath(path)
	if read == nil {
		read = func() ([]byte, error) { return os.ReadFile(path) }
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

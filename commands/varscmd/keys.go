package varscmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golem/commands/command"
	"golem/commands/load"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/scrolls/agefile"
)

const recipientsFile = "recipients.txt"

// A keyring has the user's private keys, and finds the recipients of a file.
type keyring struct {
	agefile.Keys
	path  string // --identity, or ""
	force bool
}

func (opts *options) readKeys(env *command.Env) (*keyring, error) {
	k := &keyring{path: env.Global.Identity, force: opts.force}
	if k.path == "" {
		return k, nil
	}
	text, err := agefile.ReadKeyFile(k.path)
	if err != nil {
		return nil, phrases.WrapWithHint(fmt.Errorf("read identity %s: %w", k.path, errors.Unwrap(err)), "check the path in --identity or GOLEM_IDENTITY")
	}
	k.Keys, err = agefile.ParseKeys(k.path, text)
	return k, err
}

// textOf returns the clear text of f, which need not be encrypted.
func (k *keyring) textOf(f *varFile) ([]byte, error) {
	if !f.isEncrypted() {
		return f.content, nil
	}
	return k.Decrypt(f.name, f.content)
}

// recipientsOf returns the recipients of f. Without --force, the user must be one of them.
func (k *keyring) recipientsOf(f *varFile) (*agefile.Recipients, error) {
	r, err := findRecipients(f)
	if err != nil {
		return nil, err
	}
	probe, err := r.Encrypt(nil, true) // also fails for keys that age does not combine
	if err != nil || k.force {
		return r, err
	}
	const orForce = "; with --force, golem encrypts a file that you cannot read"
	if k.path == "" {
		return nil, phrases.WithHint(fmt.Sprintf("encrypt %s: no key was given, so golem cannot tell whether %s has yours", f.name, r.Path),
			"name the file with your age key: --identity FILE, or GOLEM_IDENTITY"+orForce)
	}
	if _, err := k.Decrypt(f.name, probe); err != nil {
		return nil, phrases.WithHint(fmt.Sprintf("encrypt %s: your key %s is not among the recipients in %s", f.name, k.path, r.Path),
			"add its public key to that file"+orForce)
	}
	return r, nil
}

func findRecipients(f *varFile) (*agefile.Recipients, error) {
	dirs := load.DirsUpToGitRoot(filepath.Dir(f.path))
	for _, dir := range dirs {
		path := load.ShortPath(filepath.Join(dir, recipientsFile))
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		text, err := agefile.ReadKeyFile(path)
		if err != nil {
			return nil, fmt.Errorf("read recipients %s: %w", path, errors.Unwrap(err))
		}
		return agefile.ParseRecipients(path, text)
	}
	return nil, phrases.WithHint(fmt.Sprintf("encrypt %s: there is no %s beside it, or above it in a git repository", f.name, recipientsFile),
		"list the public keys of its readers: age-keygen -y KEY >> "+host.CommandText([]string{load.ShortPath(filepath.Join(dirs[len(dirs)-1], recipientsFile))}))
}

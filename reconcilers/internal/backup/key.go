package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"golem/reconcilers/internal/backup/series"
)

// Each snapshot has golem's key for generated secrets, because the data was written with those secrets.

func timestamp() string { return time.Now().UTC().Format("20060102T150405.000Z") }

// keepKey records golem's key the first time. Later, it puts that key back if golem has another, and returns a text that says so.
func (p *program) keepKey(fingerprint string) (news string, err error) {
	switch p.state.text(fingerprintFile) {
	case fingerprint:
		return "", nil
	case "":
		key, err := os.ReadFile(p.settings.keyFile)
		if err == nil {
			err = p.state.save(keyFile, strings.TrimSuffix(string(key), "\n"))
		}
		if err != nil {
			return "", err
		}
		return "", p.state.save(fingerprintFile, fingerprint)
	}
	return "This run had another key for secrets than the data, so the earlier key is back. To change it on purpose, see golem-restic help.",
		p.installKey()
}

// golemHasKey reports whether golem has the key that the data was written with.
func (p *program) golemHasKey() bool {
	key, err := os.ReadFile(p.settings.keyFile)
	return err == nil && strings.TrimSuffix(string(key), "\n") == p.state.text(keyFile)
}

// installKey gives golem the key of the data, and keeps the replaced key beside it.
func (p *program) installKey() error {
	if p.golemHasKey() {
		return nil
	}
	if err := os.Link(p.settings.keyFile, p.settings.keyFile+".replaced-"+timestamp()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return writeDurably(p.settings.keyFile, p.state.files[keyFile])
}

func (p *program) checkSameKey(from *source) error {
	if from.meta.text(keyFile) != p.state.text(keyFile) {
		return failf("Nothing was restored: the snapshot was made with another key for secrets. To change the key, see golem-restic help.")
	}
	return nil
}

// printKey prints the key of this host, or that of the snapshot in args.
func (p *program) printKey(ctx context.Context, args []string) error {
	if term.IsTerminal(int(p.out.file.Fd())) {
		return failf("The key for secrets does not go to a terminal. Write: golem-restic key | golem state key import -")
	}
	holder := p.state
	if len(args) > 0 || !holder.has(keyFile) {
		if err := p.readSnapshots(ctx); err != nil {
			return err
		}
		from, err := p.openSnapshot(ctx, append(args, series.Latest)[0])
		if err != nil {
			return err
		}
		holder = from.meta
	}
	_, err := p.out.file.WriteString(holder.files[keyFile])
	return err
}

package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"golem/reconcilers/data/series"
)

// A keyKeeper keeps golem's key for generated secrets with the data. Each snapshot has that key, because the data was
// written with those secrets.
type keyKeeper struct {
	state     *hostState
	golemsKey string // the file beside the journal
}

func timestamp() string { return time.Now().UTC().Format("20060102T150405.000Z") }

// keepKey records golem's key the first time. Later, it puts that key back if golem has another, and returns a text that says so.
func (k *keyKeeper) keepKey(fingerprint string) (news string, err error) {
	switch k.state.text(fingerprintFile) {
	case fingerprint:
		return "", nil
	case "":
		key, err := os.ReadFile(k.golemsKey)
		if err == nil {
			err = k.state.save(keyFile, strings.TrimSuffix(string(key), "\n"))
		}
		if err != nil {
			return "", err
		}
		return "", k.state.save(fingerprintFile, fingerprint)
	}
	return "This run had another key for secrets than the data, so the earlier key is back. To change it on purpose, see golem-restic help.",
		k.installKey()
}

// golemHasKey reports whether golem has the key that the data was written with.
func (k *keyKeeper) golemHasKey() bool {
	key, err := os.ReadFile(k.golemsKey)
	return err == nil && strings.TrimSuffix(string(key), "\n") == k.state.text(keyFile)
}

// installKey gives golem the key of the data, and keeps the replaced key beside it.
func (k *keyKeeper) installKey() error {
	if k.golemHasKey() {
		return nil
	}
	if err := os.Link(k.golemsKey, k.golemsKey+".replaced-"+timestamp()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return writeDurably(k.golemsKey, k.state.files[keyFile])
}

func (k *keyKeeper) checkSameKey(from *source) error {
	if from.meta.text(keyFile) != k.state.text(keyFile) {
		return failf("Nothing was restored: the snapshot was made with another key for secrets. To change the key, see golem-restic help.")
	}
	return nil
}

// printKey prints the key of this host, or that of the snapshot in args.
func printKey(ctx context.Context, out *os.File, own *hostState, r *repository, args []string) error {
	if term.IsTerminal(int(out.Fd())) {
		return failf("The key for secrets does not go to a terminal. Write: golem-restic key | golem state key import -")
	}
	holder := own.folder
	if len(args) > 0 || !holder.has(keyFile) {
		if err := r.readSnapshots(ctx); err != nil {
			return err
		}
		from, err := r.openSnapshot(ctx, append(args, series.Latest)[0])
		if err != nil {
			return err
		}
		holder = from.meta
	}
	_, err := out.WriteString(holder.files[keyFile])
	return err
}

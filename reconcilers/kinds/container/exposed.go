package container

import (
	"context"
	"fmt"
	"os"
	"path"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/scrolls"
)

// From 4.8 on, podman keeps each container's environment in a database in its storage, and creates that with mode 0644.
// No undo opens that file again, because it may keep a removed container's secrets in its free pages.
const (
	usualStorage = "/var/lib/containers/storage"
	databaseName = "db.sql"
	privateMode  = 0o600
)

func (e engine) storesSecretsOf(g *scrolls.Glyph) bool {
	return e.name == "podman" && g.IsSensitive("env")
}

// readableDatabase returns the path of podman's database if every user can read it, or "".
func (e engine) readableDatabase(ctx context.Context) (string, error) {
	storage, err := e.askOnce(ctx, "info", "--format", "{{.Store.GraphRoot}}")
	if err != nil {
		return "", err
	}
	return readableDatabaseIn(e.w, strings.TrimSpace(storage))
}

func readableDatabaseIn(w *port.World, storage string) (string, error) {
	at, err := w.Resolve(path.Join(storage, databaseName), true)
	if err != nil {
		return "", err
	}
	file, err := w.Look(at.Real)
	if err != nil || !file.WorldReadable() || !w.OpenToAll(path.Dir(at.Real)) {
		return "", err
	}
	return at.Real, nil
}

// describeProtection returns the plan's note on protectDatabase, or "".
func (t *turn) describeProtection(ctx context.Context) (string, error) {
	if !t.e.storesSecretsOf(t.v.Glyph) {
		return "", nil
	}
	file, err := t.e.readableDatabase(ctx)
	switch {
	case t.e.isEmpty(err):
		return "podman's " + databaseName + ", if it has one, gets mode 0600 for good, since it stores env", nil
	case file == "":
		return "", err
	}
	return host.Quoted(file) + " gets mode 0600 for good, since podman stores env there", nil
}

// protectDatabase closes podman's database to other users, before a container's sensitive variables enter it.
func (o *operation) protectDatabase(ctx context.Context) error {
	if !o.e.storesSecretsOf(o.glyph) {
		return nil
	}
	o.w.Forget()
	file, err := o.e.readableDatabase(ctx)
	if err != nil || file == "" {
		return err
	}
	if err = o.w.Host.MayChange("chmod", file); err == nil {
		err = os.Chmod(path.Join(o.w.Host.Root, file), privateMode)
	}
	return host.Wrap(err, "set the mode of", file)
}

// Turn implements port.Reconciler. It reports the secrets that an earlier golem has left readable. It looks only in podman's
// usual storage, so that a plan without changes runs no further program.
func (r reconciler) Turn(ctx context.Context, w *port.World, req port.Request) (*port.Turn, error) {
	t, err := r.Reconciler.Turn(ctx, w, req)
	e, _ := splitResource(w, req.Resource)
	if err != nil || len(t.Noops) == 0 || len(req.Set) == 0 || !e.storesSecretsOf(req.Set[0]) {
		return t, err
	}
	file, err := readableDatabaseIn(w, usualStorage)
	if file != "" {
		left := "every user can read its sensitive env in " + host.Quoted(file)
		t.Harms = append(t.Harms, port.Harm{
			Argument: "env", What: left, Left: left, Where: "above this block", Cures: []string{fmt.Sprintf(`file %q { mode = "0600" }`, file)},
		})
	}
	return t, err
}

package container

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// From 4.8 on, podman keeps each container's environment in a database in its storage, and creates that with mode 0644.
const (
	usualStorage = "/var/lib/containers/storage"
	databaseName = "db.sql"
)

// warnOfEnv warns if every user could read a new container's sensitive variables in podman's database.
func (t *turn) warnOfEnv(ctx context.Context) error {
	if t.e.name != "podman" || t.w.Applying || !slices.Contains(t.v.Glyph.Secret, "env") {
		return nil
	}
	storage, err := t.e.askOnce(ctx, "info", "--format", "{{.Store.GraphRoot}}")
	comes := t.e.isEmpty(err)
	if comes {
		storage = usualStorage
	} else if err != nil {
		return err
	}
	at, err := t.w.Resolve(path.Join(strings.TrimSpace(storage), databaseName), true)
	if err != nil {
		return err
	}
	file, err := t.w.Look(at.Real)
	if err != nil || !t.w.OpenToAll(path.Dir(at.Real)) {
		return err
	}
	var message string
	switch {
	case file.WorldReadable():
		message = fmt.Sprintf("every user of the host can read it in %s (mode %s)", host.Quoted(at.Real), host.ModeText(file.Mode))
	case file.Type == host.Absent && comes:
		message = "with podman 4.8 or later every user of the host can read it in " + host.Quoted(at.Real)
	default:
		return nil
	}
	t.to.Warnings = append(t.to.Warnings, port.Warning{
		Argument: "env",
		Message:  `"env" is sensitive, but ` + message + ". Give that file mode 0600, or mount the secret in a file with that mode.",
	})
	return nil
}

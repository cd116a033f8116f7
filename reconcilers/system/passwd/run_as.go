package passwd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// RunAs returns the credentials and the environment (HOME, USER, …) for running a command as a user. Both are nil for the
// name "", which means the user that runs golem.
func RunAs(ctx context.Context, w *port.World, name string) (*host.Credentials, []string, error) {
	if name == "" {
		return nil, nil, nil
	}
	wrong := func(format string, args ...any) (*host.Credentials, []string, error) {
		return nil, nil, &port.AttrError{Attr: "user", Summary: "Program cannot be run as this user", Err: fmt.Errorf(format, args...)}
	}
	out, err := w.Host.Query(ctx, 10*time.Second, "getent", "--", "passwd", name)
	part := strings.Split(strings.TrimSpace(string(out.Stdout)), ":")
	if ctx.Err() != nil {
		return nil, nil, ctx.Err()
	}
	if err != nil || len(part) < 7 {
		return wrong("no user is called %q here", name)
	}
	uid, err1 := strconv.Atoi(part[2])
	gid, err2 := strconv.Atoi(part[3])
	if err := errors.Join(err1, err2); err != nil {
		return wrong("read what getent says of %q: %w", name, err)
	}
	env := []string{"HOME=" + part[5], "USER=" + part[0], "LOGNAME=" + part[0], "SHELL=" + part[6]}
	if uid == w.Host.UID {
		return nil, env, nil
	}
	if w.Host.UID != 0 {
		return wrong("only root runs commands as another user, and golem is not run by root")
	}
	as, env := &host.Credentials{UID: uid, GID: gid}, append(env, tempVariables(w, uid)...)
	out, err = w.Host.Query(ctx, 10*time.Second, "id", "-G", "--", part[0])
	if err != nil {
		return wrong("ask for the groups of %q: %w", name, err)
	}
	for _, word := range strings.Fields(string(out.Stdout)) {
		group, err := strconv.Atoi(word)
		if err != nil {
			return wrong("read the groups of %q: %w", name, err)
		}
		as.Groups = append(as.Groups, group)
	}
	return as, env, nil
}

// tempVariables replaces each variable like TMPDIR that names a directory which only root can use, as with libpam-tmpdir.
func tempVariables(w *port.World, uid int) (env []string) {
	for _, name := range []string{"TMPDIR", "TMP", "TEMPDIR", "TEMP"} {
		dir := os.Getenv(name)
		if !path.IsAbs(dir) {
			continue
		}
		at, err := w.Resolve(dir, true)
		if err != nil {
			continue // a directory that many users share
		}
		n, err := w.Look(at.Real)
		isPrivate := n.Type == host.Dir && n.UID != uid && n.Mode&0o022 == 0
		if err == nil && isPrivate {
			env = append(env, name+"=/tmp")
		}
	}
	return env
}

package lockout

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sshd"
	"golem/state"
)

// Closing returns a clause on how the run certainly closes the port or the login in use, or "". A repair of drift closes
// nothing. followsChanges is true if another scroll changes the host first, and may give the account new groups.
func (r Run) Closing(ctx context.Context, client sshd.Client, followsChanges bool) (string, error) {
	if !r.Host.Booted {
		return "", nil
	}
	if why := r.closingOfAccount(); why != "" {
		return why, nil
	}
	now := sshd.New(r.Host)
	before, err := now.Settings(ctx)
	if err != nil { // sshd -T needs root and OpenSSH; without its answer nothing is certain
		return "", ctx.Err()
	}
	if before.Listens(client) && r.stopsSSHD() {
		return "it stops sshd", nil
	}
	texts, err := r.plannedTexts()
	if err != nil || len(texts) == 0 {
		return "", err
	}
	dir, err := os.MkdirTemp("", "golem-sshd-")
	if err != nil {
		return "", fmt.Errorf("copy sshd's configuration: %w", err)
	}
	defer os.RemoveAll(dir)
	planned, err := now.WithFiles(texts, dir)
	if err != nil {
		return "", err
	}
	after, err := planned.Settings(ctx)
	if err != nil { // the test ahead of sshd's reload reports that
		return "", ctx.Err()
	}
	if before.Listens(client) && !after.Listens(client) && r.settingsDecidePort() {
		return fmt.Sprintf("sshd would no longer listen on port %s of %s, but on %s",
			client.ServerPort, client.ServerAddress, strings.Join(after["listenaddress"], ", ")), nil
	}
	return r.closingOfLogin(ctx, now, planned, client, followsChanges)
}

// closingOfLogin judges only sshd's settings, since sshd.Server knows the accounts and keys as they are before the run.
func (r Run) closingOfLogin(ctx context.Context, now, planned *sshd.Server, client sshd.Client, followsChanges bool) (string, error) {
	before, err := now.Login(ctx, r.Account.Username, client)
	if err != nil || before.Verdict == sshd.Refused {
		return "", err
	}
	after, err := planned.Login(ctx, r.Account.Username, client)
	if err != nil || after.Verdict != sshd.Refused || after.Setting == "" {
		return "", err
	}
	dependsOnAccount := slices.Contains([]string{"AllowGroups", "DenyGroups", "UsePAM"}, after.Setting)
	mayChangeAccount := followsChanges || slices.ContainsFunc(r.changes(), func(t *port.Turn) bool { return t.RunsPrograms || r.changesAccount(t) })
	if dependsOnAccount && mayChangeAccount {
		return "", nil
	}
	return fmt.Sprintf("sshd would refuse %s, because %s", r.Account.Username, after.Reason), nil
}

func (r Run) closingOfAccount() string {
	for _, t := range r.changes() {
		g := t.Step.Glyphs[0].New
		isOwn := t.Sort == port.UserSort && t.Resource == r.Account.Username
		if !isOwn || g == nil || isRepair(t) {
			continue
		}
		shell, expires := port.Str(g.Attrs, "shell"), port.Str(g.Attrs, "expires")
		day, err := time.Parse(time.DateOnly, expires)
		switch {
		case port.Absent(g.Attrs):
			return "it removes the account " + t.Resource
		case slices.Contains([]string{"nologin", "false"}, path.Base(shell)):
			return fmt.Sprintf("it gives %s the shell %s", t.Resource, host.Quoted(shell))
		case err == nil && day.Before(time.Now()):
			return fmt.Sprintf("it closes the account %s, with expires = %q", t.Resource, expires)
		}
	}
	return ""
}

func isRepair(t *port.Turn) bool {
	return !slices.ContainsFunc(t.Step.Glyphs, func(part state.StepGlyph) bool { return part.Op != state.Repair && part.Op != state.Noop })
}

// stopsSSHD reports whether a new declaration stops the only unit that listens for logins.
func (r Run) stopsSSHD() bool {
	isStopped := func(t *port.Turn) bool {
		g := t.Step.Glyphs[0].New
		isOfSSHD := t.Sort == port.UnitSort && sshServer.hasUnit(t.Resource)
		declaresStop := g != nil && port.Str(g.Attrs, "state") == "stopped"
		return isOfSSHD && declaresStop && !isRepair(t)
	}
	changes := slices.DeleteFunc(r.changes(), func(t *port.Turn) bool { return !sshServer.isChangedBy(t) })
	units := slices.DeleteFunc(slices.Clone(r.Units), func(u port.UnitEffect) bool { return !sshServer.hasUnit(u.Unit) })
	onlyStops := len(units) > 0 && !slices.ContainsFunc(units, func(u port.UnitEffect) bool { return u.Do != "stop" })
	return onlyStops && slices.ContainsFunc(changes, isStopped) && !r.hasSocket()
}

// hasSocket reports whether a socket of systemd is enabled that listens in place of sshd.
func (r Run) hasSocket() bool {
	return len(rootfs.Root(r.Host.Root).Glob("/etc/systemd/system/*.wants/ssh*.socket")) > 0
}

// settingsDecidePort reports whether the port in sshd's settings is the one in use after the run. Under a socket, that
// holds if the run changes the socket with them.
func (r Run) settingsDecidePort() bool {
	return !r.hasSocket() || slices.ContainsFunc(r.changes(), func(t *port.Turn) bool { return strings.Contains(t.Resource, "/ssh.socket.d/") })
}

// plannedTexts returns the new texts of sshd's files, by their paths. It returns none if the run only repairs those files, or
// if the plan does not have one of the texts.
func (r Run) plannedTexts() (map[string]string, error) {
	texts, isEdited := map[string]string{}, false
	for _, t := range r.changes() {
		if !sshServer.hasPath(t.Resource) || !host.Beneath(t.Resource, "/etc/ssh") {
			continue
		}
		n, isKnown := host.NodeIn(t.Leaves)
		if !isKnown || t.Deferred != nil || n.Type == host.Link {
			return nil, nil
		}
		if n.Type == host.Dir {
			continue
		}
		text, isKnown, err := textOf(n)
		if old, isObserved := host.NodeIn(t.Seen); !isKnown && isObserved && old.SameContent(n) {
			continue // only the mode or the owner changes
		}
		if err != nil || !isKnown {
			return nil, err
		}
		texts[t.Resource], isEdited = text, isEdited || !isRepair(t)
	}
	if !isEdited {
		return nil, nil
	}
	return texts, nil
}

// textOf returns the content of a planned file, or "" for a removed one. isKnown is false if only the journal has the content.
func textOf(n host.Node) (text string, isKnown bool, err error) {
	if n.Src == nil && n.Data == nil && n.Local == "" {
		return "", n.Size == 0, nil
	}
	var data []byte
	src, err := replace.Open(n, nil)
	if err == nil {
		data, err = io.ReadAll(src)
		err = errors.Join(err, src.Close())
	}
	if err != nil {
		return "", false, fmt.Errorf("read a planned file of sshd: %w", err)
	}
	return string(data), true, nil
}

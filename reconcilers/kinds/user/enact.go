package user

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
	"golem/scrolls"
)

// Capture backs up the files that the step removes: keys, crontab, linger file and the contents of a removed home.
// For a new user, it records the time of creation.
func (users) Capture(_ context.Context, w *port.World, store port.Store, m userChange) error {
	if m.Step.Before == nil && !m.From.There && m.To.There {
		m.From.AbsentUntil = time.Now().UnixNano()
		m.Step.Inverse = host.Encode(m.From)
	}
	if err := storeRevoked(w, store, m.To.Revoked); err != nil || !removesHome(m) {
		return err
	}
	s := m.From
	contents, err := contentsOf(w, s, w.Needed)
	if err != nil {
		return err
	}
	if contents.exists && len(m.To.Handovers) == 0 {
		s.Files = append(s.Files, contents.dir)
	}
	s.Files = append(s.Files, contents.own...)
	if err := w.StoreFiles(store, s.Files); err != nil {
		return err
	}
	m.Step.Inverse = host.Encode(s)
	return nil
}

// removesHome reports whether a change removes a home that golem created.
func removesHome(m userChange) bool {
	undoesCreation := m.Undo && m.From.HomeExists && !m.To.HomeExists
	return m.From.MadeHome != "" && (m.To.MadeHome == "" || undoesCreation)
}

// Enact creates, changes or removes a user. It runs tools like useradd and usermod first. It then edits /etc/passwd and
// the related files directly for changes that those tools cannot make, such as restoring a line's position.
func (u users) Enact(ctx context.Context, w *port.World, store port.Store, m userChange) error {
	m.Resource = cmp.Or(m.To.Renamed, m.Resource)
	name := m.Resource
	m.Step.Stays = "" // clear the result of an earlier attempt
	if err := moveRights(ctx, w, store, m); err != nil {
		return err
	}
	w.Forget()
	now, err := u.Look(ctx, w, name)
	if err != nil {
		return err
	}
	isRestored := m.Reverse || m.To.Returns
	switch {
	case m.To.There && !m.From.There && !isRestored:
		err = u.create(ctx, w, store, m, now)
	case m.To.There && now.There:
		if removesHome(m) {
			now.bookkeeping = m.From.bookkeeping
			err = removeHome(ctx, w, store, m, now)
		} else {
			err = u.change(ctx, w, m, now)
		}
	case !m.To.There && now.There:
		if now.uid() != m.From.uid() {
			return fmt.Errorf("remove the user %s: its uid is %d by now, not %d: %w", name, now.uid(), m.From.uid(), replace.ErrMoved)
		}
		err = u.remove(ctx, w, store, m, now)
	}
	if err != nil || m.Step.Stays != "" {
		return err
	}
	err = editFiles(ctx, w, store, m.Step, func(a passwd.Lines) { mergeUser(a, name, m.From, m.To) })
	if err == nil && m.To.There {
		err = u.setUpHome(ctx, w, store, m)
	}
	return err
}

// create adds a new user, and a group of the same name if planned. It first removes the lines of an interrupted attempt.
func (u users) create(ctx context.Context, w *port.World, store port.Store, m userChange, now userState) error {
	name := m.Resource
	if !now.There && now.Shadow == m.From.Shadow && now.OwnGroup == m.From.OwnGroup {
		return u.add(ctx, w, store, m)
	}
	if now.There && now.uid() != m.To.uid() {
		return fmt.Errorf("make the user %s: it is there by now, with the uid %d: %w", name, now.uid(), replace.ErrMoved)
	}
	if err := editFiles(ctx, w, store, m.Step, func(a passwd.Lines) { mergeUser(a, name, m.To, m.From) }); err != nil {
		return err
	}
	return u.add(ctx, w, store, m)
}

// add runs groupadd and useradd with the planned gid and uid.
func (users) add(ctx context.Context, w *port.World, store port.Store, m userChange) error {
	name, line := m.Resource, m.To.Passwd
	if m.To.uid() < 0 || m.To.gid() < 0 {
		return fmt.Errorf("make the user %s: it has no number yet: %w", name, replace.ErrMoved)
	}
	if m.From.OwnGroup == "" && m.To.OwnGroup != "" {
		if err := groupadd(ctx, w, m.Glyph, m.To.OwnGroup); err != nil {
			return err
		}
	}
	argv := append([]string{"useradd", "--no-log-init", "--no-create-home"}, systemFlag(m.Glyph)...)
	argv = append(argv, "--uid", passwd.Field(line, passwd.PasswdUID), "--gid", passwd.Field(line, passwd.PasswdGID),
		"--home-dir", passwd.Field(line, passwd.PasswdHome), "--shell", passwd.Field(line, passwd.PasswdShell))
	if comment := passwd.Field(line, passwd.PasswdComment); comment != "" {
		argv = append(argv, "--comment", comment)
	}
	argv = append(argv, ageingFlags(w, m)...)
	if groups := slices.DeleteFunc(groupNames(m.To.In), m.From.in); len(groups) > 0 {
		argv = append(argv, "--groups", strings.Join(groups, ","))
	}
	spool := path.Join(setting(w, "/etc/login.defs", "MAIL_DIR", "/var/mail"), name)
	before, err := w.Host.Observe(w.Dirs, spool, 0)
	if err != nil {
		return err
	}
	if err := runTool(ctx, w, append(argv, "--", name)...); err != nil {
		return fmt.Errorf("make the user %s: %w", name, err)
	}
	return dropSpool(ctx, w, port.KeeperFor(store, m.Step), spool, before)
}

// dropSpool removes the empty mailbox that useradd creates on some hosts. The mail server creates a mailbox when needed,
// and a leftover mailbox would belong to the next user with that uid.
func dropSpool(ctx context.Context, w *port.World, keep replace.Keeper, spool string, before host.Node) error {
	now, err := w.Host.Observe(w.Dirs, spool, 0)
	isNewAndEmpty := before.Type == host.Absent && now.Type == host.File && now.Size <= 0
	if err != nil || !isNewAndEmpty {
		return err
	}
	b := replace.NewBatch(w.Host, w.Blobs, keep, 1)
	defer b.Close()
	_, err = b.Run(ctx, []*replace.Replacement{{Path: spool, From: now, To: host.Nothing(), Temp: replace.TempName()}})
	return err
}

// change runs usermod and gpasswd for an existing user. An undo runs neither, because golem restores the exact lines.
func (users) change(ctx context.Context, w *port.World, m userChange, now userState) error {
	if m.Reverse {
		return nil
	}
	argv := []string{"usermod"}
	for _, f := range [][2]string{{"comment", "--comment"}, {"shell", "--shell"}} {
		if to := m.To.field(f[0]); to != now.field(f[0]) {
			argv = append(argv, f[1], to)
		}
	}
	if len(argv) > 1 {
		if err := runTool(ctx, w, append(argv, "--", m.Resource)...); err != nil {
			return fmt.Errorf("change the user %s: %w", m.Resource, err)
		}
	}
	all, err := passwd.Read(w)
	if err != nil {
		return err
	}
	for _, in := range m.To.In {
		_, shadowed := all.Line(passwd.GshadowFile, in.Group)
		lacksShadowLine := shadowed < 0 && all[passwd.GshadowFile] != nil
		if now.in(in.Group) || in.At < lastPlace || lacksShadowLine {
			continue // edit the files directly instead: gpasswd can only append members, and would add an unwanted gshadow line
		}
		if err := runTool(ctx, w, "gpasswd", "--add", m.Resource, in.Group); err != nil {
			return fmt.Errorf("put the user %s into %s: %w", m.Resource, in.Group, err)
		}
	}
	return nil
}

// remove removes a user, and its home if that is planned.
func (u users) remove(ctx context.Context, w *port.World, store port.Store, m userChange, now userState) error {
	if removesHome(m) {
		now.bookkeeping = m.From.bookkeeping
		if err := removeHome(ctx, w, store, m, now); err != nil {
			return err
		}
		w.Forget()
	} else if err := writeKeyFile(ctx, w, store, m.Step, now, keysEditOf(m)); err != nil {
		return err
	}
	if isClosed, err := u.closeIfUsed(ctx, w, store, m); err != nil || isClosed {
		return err
	}
	if now.OwnGroup != "" && m.To.OwnGroup != "" {
		return nil // userdel would also remove the group of the same name
	}
	if err := runTool(ctx, w, "userdel", "--", m.Resource); err != nil {
		return fmt.Errorf("remove the user %s: %w", m.Resource, err)
	}
	return nil
}

// setUpHome creates or restores a user's home, and writes its SSH keys.
func (u users) setUpHome(ctx context.Context, w *port.World, store port.Store, m userChange) error {
	w.Forget()
	now, err := u.Look(ctx, w, m.Resource)
	if err != nil {
		return err
	}
	dirs := handoversOf(m)
	restoresFiles := m.Undo && len(m.To.Files) > 0
	isIncomplete := !now.HomeExists || len(dirs) > 0 || restoresFiles
	if m.To.HomeExists && m.To.MadeHome != "" && isIncomplete {
		home := m.To
		home.Passwd = now.Passwd
		files := home.Files
		if !m.Undo {
			files, err = homeFiles(w, home)
		} else if now.HomeExists && len(dirs) == 0 { // the home's removal was interrupted
			files, err = missingFiles(w, files)
		}
		if err != nil {
			return err
		}
		keep := port.KeeperFor(store, m.Step)
		if err := w.PutFiles(ctx, keep, files, func(string, host.Node) bool { return false }); err != nil {
			return err
		}
		if err := handOver(ctx, w, keep, dirs); err != nil {
			return err
		}
		w.Forget()
		if now, err = u.Look(ctx, w, m.Resource); err != nil {
			return err
		}
	}
	return writeKeys(ctx, w, store, m, now)
}

// missingFiles returns the files that do not exist on the host.
func missingFiles(w *port.World, files []replace.PathNode) ([]replace.PathNode, error) {
	var missing []replace.PathNode
	for _, f := range files {
		now, err := w.Host.Observe(w.Dirs, f.Path, 0)
		if err != nil {
			return nil, err
		}
		if now.Type == host.Absent {
			missing = append(missing, f)
		}
	}
	return missing, nil
}

// groupadd creates a group with the name and gid of a line of group(5).
func groupadd(ctx context.Context, w *port.World, g *scrolls.Glyph, line string) error {
	name := passwd.Field(line, 0)
	argv := append([]string{"groupadd", "--gid", passwd.Field(line, passwd.GroupGID)}, systemFlag(g)...)
	if err := runTool(ctx, w, append(argv, "--", name)...); err != nil {
		return fmt.Errorf("make the group %s: %w", name, err)
	}
	return nil
}

// systemFlag returns the option of useradd and groupadd that a glyph with system = true needs.
func systemFlag(g *scrolls.Glyph) []string {
	if g == nil || !accountArgumentsOf(g.Attrs).system {
		return nil
	}
	return []string{"--system"}
}

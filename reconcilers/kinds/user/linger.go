package user

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/kit/ownfile"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/scrolls"
)

// systemd's linger setting keeps a user's own systemd running without a login. golem manages it with a generated glyph,
// user:NAME:linger, placed directly after the user. So that systemd starts only once the account exists. On removal it
// stops first, and its processes do not make the account look in use.

const (
	lingerDir = systemd.LingerDir
	// lingersAttr is an internal attribute that marks the generated linger glyph. A scroll cannot set it.
	lingersAttr = "lingers"
	// Debian has a file here for each PAM module. A user's systemd cannot start without the module pam_systemd.
	pamProfiles = "/usr/share/pam-configs"
)

var lingerForm = port.Kind{
	Sort:  port.LingerSort,
	Keeps: func(g *scrolls.Glyph) []string { return []string{lingerDir + "/" + lingerArgumentsOf(g.Attrs).name} },
	Kind:  scrolls.Kind{Name: "user", Version: 1, LabelAttr: "name", Identity: userIdentity},
}

// lingerArguments are the arguments of the generated glyph user:NAME:linger.
type lingerArguments struct {
	name string
	on   bool
}

func lingerArgumentsOf(a scrolls.Attrs) lingerArguments {
	return lingerArguments{name: port.Str(a, "name"), on: a[lingersAttr] == true}
}

func userIdentity(a scrolls.Attrs) []string {
	name := accountArgumentsOf(a).name
	if a[lingersAttr] != nil {
		return []string{name, "linger"}
	}
	return []string{name}
}

func formOfUser(a scrolls.Attrs) *port.Kind {
	if a[lingersAttr] != nil {
		return &lingerForm
	}
	return nil
}

func bringsLinger(a scrolls.Attrs) []scrolls.Brought {
	if a["linger"] == nil {
		return nil
	}
	return []scrolls.Brought{{Kind: "user", Attrs: scrolls.Attrs{"name": a["name"], lingersAttr: a["linger"]}, After: !port.Absent(a), Public: true}}
}

// Expand is a part of the port.ResourceType. For a lingering user that is declared absent, it adds a glyph that disables linger.
func (userReconciler) Expand(_ context.Context, w *port.World, g *scrolls.Glyph, applied []*scrolls.Glyph) ([]scrolls.Attrs, bool, error) {
	args := userArgumentsOf(g.Attrs)
	if !port.Absent(g.Attrs) || args.linger != nil || !canLinger(w.Host) {
		return nil, false, nil
	}
	name := args.name
	ends := scrolls.Attrs{"name": name, lingersAttr: false}
	key := UserKind.KeyOf(ends)
	managed := slices.ContainsFunc(applied, func(a *scrolls.Glyph) bool { return a.Key == key && !lingerArgumentsOf(a.Attrs).on })
	n, err := w.Lstat(lingerDir + "/" + name)
	_, unknown := w.Host.UserID(name)
	return []scrolls.Attrs{ends, g.Attrs}, managed || (unknown == nil && n.Type == host.File), err
}

// LingerReconciler manages systemd's linger, which lets a user's units run without a login.
var LingerReconciler = lingerReconciler{single.New[linger](&lingerForm, lingers{})}

type lingerReconciler struct{ single.Reconciler[linger] }

// A linger records whether a user's systemd runs without a login. The journal stores it.
type linger struct {
	On bool `json:"on,omitempty"`
	// Active lists the user's active units, or is nil if golem did not query them. A slice here would break the public
	// API: the exported LingerReconciler would no longer be comparable with ==.
	Active *activeUnits `json:"active,omitempty"`

	unlisted error // why the user's systemd did not answer
}

// lingers implements single.Resource.
type lingers struct{}

func (lingers) Name(g *scrolls.Glyph) string { return lingerArgumentsOf(g.Attrs).name }

func (lingers) Preload(_ context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []string) ([]port.Mistake, error) {
	if canLinger(w.Host) {
		return nil, nil
	}
	return port.MistakesOfAll(glyphs, "", "Needs a live host", "linger needs a host that systemd runs. "+port.TryForImage), nil
}

// canLinger reports whether systemd runs the host, or will after the boot.
func canLinger(h *host.Host) bool { return h.Systemd() || h.IsAhead() }

// fileChange returns the change of logind's file for a user, which golem makes itself on a host that is not booted.
func fileChange(w *port.World, c single.Change[linger]) (ownfile.Change, error) {
	change := ownfile.Change{Path: lingerDir + "/" + c.Resource, To: ownfile.None(), Undo: c.Undo, Step: c.Step}
	var err error
	change.From, err = ownfile.Look(w, change.Path)
	if c.To.On {
		change.To = change.From.With(w, "")
	}
	return change, err
}

func (lingers) Look(_ context.Context, w *port.World, name string) (linger, error) {
	n, err := w.Lstat(lingerDir + "/" + name)
	return linger{On: err == nil && n.Type != host.Absent}, err
}

// Compared omits the active units, because they start and stop independently of golem.
func (lingers) Compared(l linger) any { return linger{On: l.On} }

func (lingers) Show(l linger) map[string]any { return map[string]any{"linger": l.On} }

func lingerTarget(on bool) single.Target[linger] {
	t := single.Target[linger]{To: linger{On: on}, Effect: "disable", Reason: "the user's units run only during a login", RunsPrograms: true, SawBeyond: true}
	if on {
		t.Effect, t.Reason = "enable", "the user's units run without a login"
	}
	return t
}

func (lingers) Want(_ context.Context, w *port.World, v single.View[linger]) (single.Target[linger], error) {
	t := lingerTarget(lingerArgumentsOf(v.Glyph.Attrs).on)
	if err := addPastUnits(w, v, &t.To); err != nil {
		return t, err
	}
	module, err := w.Look(pamProfiles + "/systemd")
	if t.To.On && module.Type == host.Absent && w.DirExists(pamProfiles) {
		t.Missing = &programs.MissingError{
			Program: "pam_systemd.so", Packages: []string{"libpam-systemd"},
			Err: attrError("linger", "The user's systemd cannot start", `it needs the package libpam-systemd. Declare apt "libpam-systemd" {} before this user`),
		}
	}
	return t, err
}

func (lingers) Undeclare(_ context.Context, w *port.World, v single.View[linger]) (single.Target[linger], error) {
	if l := v.OnlyLayer(); l != nil && !l.Changed {
		return single.Target[linger]{Forget: true}, nil
	}
	if _, unknown := w.Host.UserID(v.Resource); unknown != nil && v.Found.On && !comesBack(w, v) {
		return single.Target[linger]{Forget: true, Reason: "the user is gone"}, nil //nolint:nilerr // an unknown user is no failure
	}
	t := lingerTarget(v.Found.On)
	err := addPastUnits(w, v, &t.To)
	return t, err
}

// comesBack reports whether golem once removed the user that v is about, and restores that user in this run.
func comesBack(w *port.World, v single.View[linger]) bool {
	_, removed := removedUser(w.Record(UserSort, v.Resource))
	g := w.Declares(UserSort, v.Resource)
	isDeclaredAbsent := g != nil && port.Absent(g.Attrs)
	return removed && !w.Applying && !isDeclaredAbsent
}

// loggedIn reports whether a user has a session, which keeps the user's systemd running. In doubt, the user has one.
func loggedIn(w *port.World, uid int) bool {
	state, err := port.ReadFile(w.Host, fmt.Sprint("/run/systemd/users/", uid)) // logind's record; sd_uid_get_state(3) reads it, too
	return err != nil || strings.Contains(state, "STATE=active\n") || strings.Contains(state, "STATE=online\n")
}

// Prepare adds the user's systemd and its units to the plan's list of started or stopped units. It also records which
// files logind will remove.
func (lingers) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[linger]) error {
	if w.Host.IsAhead() {
		file, err := fileChange(w, c)
		if err != nil {
			return err
		}
		return file.Prepare(w, t)
	}
	if !c.To.On && !w.Applying {
		w.SetPlanned(lingerDir+"/"+c.Resource, host.Nothing())
	}
	uid, unknown := w.Host.UserID(c.Resource)
	if unknown != nil || loggedIn(w, uid) {
		return nil //nolint:nilerr // a new user has no uid yet
	}
	effect := port.UnitEffect{Do: "start", Unit: systemd.UserUnitOf(uid), Key: c.Glyph.Key, Reason: c.Resource + " lingers"}
	if !c.To.On {
		effect.Do, effect.Reason = "stop", "with all units of "+c.Resource+", who is not logged in"
		if !w.Applying {
			w.SetPlanned(fmt.Sprint("/run/user/", uid), host.Nothing())
			judgeDeclaredUnits(w, t, c)
		}
	}
	t.Units = append([]port.UnitEffect{effect}, userUnitEffects(w, c)...)
	if c.From.unlisted != nil {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "linger", Message: fmt.Sprintf(
			"golem cannot list the units of %s (%v). If this run is undone, only the enabled ones start again.", c.Resource, c.From.unlisted)})
	}
	systemd.SetPlanned(w, c.To.On, effect.Unit)
	return nil
}

// Enact enables or disables linger, and waits for the user's systemd to start or stop. logind itself does not wait.
func (lingers) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[linger]) error {
	w.Forget()
	w.Host.ForgetNames()
	if w.Host.IsAhead() {
		file, err := fileChange(w, c)
		if err != nil {
			return err
		}
		return file.Enact(ctx, w, store)
	}
	now, err := lingers{}.Look(ctx, w, c.Resource)
	if err != nil {
		return err
	}
	uid, unknown := w.Host.UserID(c.Resource)
	switch {
	case unknown != nil && c.To.On && c.Reverse:
		return &port.GoneError{What: "enable linger for " + c.Resource}
	case unknown != nil && c.To.On:
		return unknown
	case unknown != nil: // loginctl rejects a deleted user; remove the linger file directly, or a new user of that name would inherit it
		file := replace.PathNode{Path: lingerDir + "/" + c.Resource, Node: host.Nothing()}
		return w.PutFiles(ctx, port.KeeperFor(store, c.Step), []replace.PathNode{file}, replace.Exempt)
	}
	stays := loggedIn(w, uid)
	if now.On != c.To.On {
		if err := setLinger(ctx, w, c.Resource, c.To.On); err != nil {
			return fmt.Errorf("set linger for %s: %w", c.Resource, err)
		}
	}
	switch {
	case c.To.On:
		if err := systemd.Start(ctx, w, systemd.UserUnitOf(uid)); err != nil {
			return err
		}
		return restoreUnits(ctx, w, c, !stays)
	case stays:
		return nil
	}
	return systemd.Stop(ctx, w, systemd.UserUnitOf(uid), fmt.Sprintf("user-runtime-dir@%d.service", uid))
}

// setLinger enables or disables linger with loginctl. Since systemd 257, logind refuses callers outside its container's
// control groups, for example under nsenter. setLinger then retries in a transient unit, which is inside them.
func setLinger(ctx context.Context, w *port.World, name string, on bool) error {
	verb := map[bool]string{true: "enable-linger", false: "disable-linger"}[on]
	c := host.Command{Argv: []string{"loginctl", "--no-ask-password", verb, "--", name}, Changes: true, Timeout: w.Timeout}
	_, err := w.Host.Do(ctx, c)
	if err != nil && strings.Contains(err.Error(), "Protocol driver not attached") {
		c.Argv = append([]string{"systemd-run", "--quiet", "--wait", "--collect", "--"}, c.Argv...)
		_, err = w.Host.Do(ctx, c)
	}
	return err
}

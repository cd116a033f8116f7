package locale

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/selinux"
	"golem/reconcilers/kinds/database"
	"golem/reconcilers/kit/programs"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/undo/uses"
	"golem/scrolls"
)

// Reconciler manages locales.
var Reconciler = single.New[Locale](&Kind, locales{})

// A Locale records whether a locale exists. The journal stores it.
type Locale struct {
	There bool `json:"there,omitempty"`
}

// locales implements single.Resource: it finds, generates and removes locales.
type locales struct{ single.NoPreload }

// dir holds a directory for each locale, and the archive with the locales that Debian's package generates. libc reads both.
const dir = "/usr/lib/locale"

func pathOf(name string) string { return dir + "/" + spelled(name) }

// spelled returns a locale's name as `locale -a` prints it, like "de_DE.utf8". libc names its directories that way,
// too.
func spelled(name string) string { return nameOf(name).with(".utf8") }

func (locales) Name(g *scrolls.Glyph) string { return nameOf(argumentsOf(g.Attrs).name).String() }

func (locales) Look(ctx context.Context, w *port.World, name string) (Locale, error) {
	if nameOf(name).isBuiltIn() {
		return Locale{There: true}, nil
	}
	n, err := w.Lstat(pathOf(name))
	if err != nil || n.Type == host.Dir || !w.Host.Booted {
		return Locale{There: n.Type == host.Dir}, err
	}
	archived, err := inArchive(ctx, w, name)
	return Locale{There: archived}, err
}

// inArchive reports whether `locale -a` lists a locale. For a locale without a directory, that means it is in the archive.
func inArchive(ctx context.Context, w *port.World, name string) (bool, error) {
	out, err := w.Host.Query(ctx, w.Timeout, "locale", "-a")
	if errors.Is(err, exec.ErrNotFound) {
		return false, nil
	}
	return strings.Contains("\n"+string(out.Stdout), "\n"+spelled(name)+"\n"), err
}

func (locales) Show(l Locale) map[string]any {
	if !l.There {
		return nil
	}
	return map[string]any{"there": true}
}

func (locales) Want(_ context.Context, w *port.World, v single.View[Locale]) (single.Target[Locale], error) {
	t := single.Target[Locale]{To: v.Now, Effect: port.EffectWrite, Reason: "already there", Touches: []string{pathOf(v.Resource)}}
	switch {
	case v.Now.There:
	case !w.Host.Booted:
		t.Reason = "only its line: run locale-gen in the tree"
	default:
		t.To, t.Reason = Locale{There: true}, "made by localedef"
	}
	return t, nil
}

func (locales) Undeclare(ctx context.Context, w *port.World, v single.View[Locale]) (single.Target[Locale], error) {
	if layer := v.OnlyLayer(); layer != nil && !layer.Changed {
		return single.Target[Locale]{Forget: true, Reason: "it was there before golem; left as it is"}, nil
	}
	t := single.Target[Locale]{To: v.Found, Effect: port.EffectDelete, Reason: "golem made it", Touches: []string{pathOf(v.Resource)}}
	if v.Now.There && w.Host.Booted && !w.Applying {
		users := database.UsesOfLocale(ctx, w, v.Resource)
		t.Warnings = uses.Warnings("The locale", users) // for a rollback or a destroy, which no harm stops
		if len(users) > 0 {
			t.Harms = []port.Harm{{
				Key: v.Glyph.Key, What: "the locale would go, and " + uses.Text(users),
				Cures: []string{fmt.Sprintf("locale %q {}", port.Str(v.Glyph.Attrs, "name"))}, Where: "in the scroll again",
			}}
		}
	}
	return t, nil
}

// Prepare refuses a locale whose source file is missing, unless the run may provide it. For a removal, it
// adds the backups to the plan.
func (locales) Prepare(ctx context.Context, w *port.World, t *port.Turn, c single.Change[Locale]) error {
	if !c.To.There && w.Host.Booted {
		return announceBackups(w, t)
	}
	creates := c.To.There && !c.Reverse
	if !creates {
		return nil
	}
	const dir = "/usr/share/i18n/locales"
	source := nameOf(c.Resource).source()
	n, err := w.Look(dir + "/" + source)
	if err != nil || n.Type != host.Absent {
		return err
	}
	missing := &programs.MissingError{Program: dir + "/" + source, Err: &port.AttrError{Attr: "name", Summary: "Locale cannot be generated", Err: fmt.Errorf(
		"this host has no description of %s. See that it is spelled right, and declare the package before it: apt \"locales\" {}", source)}}
	if !w.DirExists(dir) {
		missing.Packages = []string{"locales", "locales-all"}
	}
	return programs.Await(w, t, missing)
}

// Enact creates or removes a locale's directory through a rename, so that a crash never leaves a partial locale.
func (locales) Enact(ctx context.Context, w *port.World, store port.Store, c single.Change[Locale]) error {
	w.Forget()
	if !w.Host.Booted {
		return nil
	}
	place := filepath.Join(w.Host.Root, pathOf(c.Resource))
	beside := filepath.Join(w.Host.Root, dir, replace.TempPrefix+spelled(c.Resource))
	if err := os.RemoveAll(beside); err != nil {
		return fmt.Errorf("clear what was left of a locale: %w", err)
	}
	_, err := os.Lstat(place)
	if there := err == nil; there && c.To.There {
		return nil
	} else if there {
		if err := backUpForeign(w, port.KeeperFor(store, c.Step), c.Resource); err != nil {
			return err
		}
		if err := errors.Join(rename(w, c.Resource, place, beside), os.RemoveAll(beside)); err != nil {
			return err
		}
	}
	archived, err := inArchive(ctx, w, c.Resource)
	if err != nil || archived == c.To.There {
		return err
	}
	if archived { // a package upgrade generated it from golem's line in /etc/locale.gen
		return localedef(ctx, w, c.Resource, "--delete-from-archive", spelled(c.Resource))
	}
	if err := localedef(ctx, w, c.Resource, "--no-archive", "-i", nameOf(c.Resource).source(), "-f", "UTF-8", beside); err != nil {
		return err
	}
	labels, err := selinux.ReadTree(w.Host, pathOf(c.Resource))
	if err != nil {
		return err
	}
	return errors.Join(rename(w, c.Resource, beside, place), labels.Relabel())
}

func localedef(ctx context.Context, w *port.World, name string, args ...string) error {
	_, err := w.Host.Do(ctx, host.Command{Argv: append([]string{"localedef"}, args...), Changes: true, DefaultUmask: true, Timeout: w.Timeout})
	return host.Wrap(err, "change the locale", name)
}

func rename(w *port.World, name, from, to string) error {
	if err := w.Host.MayChange("rename", pathOf(name)); err != nil {
		return err
	}
	return host.Wrap(replace.WithoutPath(os.Rename(from, to)), "rename the locale", name)
}

// Adopt returns the attributes that declare an existing locale.
func (l locales) Adopt(ctx context.Context, w *port.World, name string) (scrolls.Attrs, error) {
	a := scrolls.Attrs{"name": name}
	if err := port.RefuseFirst(check(a)); err != nil {
		return nil, err
	}
	now, err := l.Look(ctx, w, name)
	switch {
	case err != nil:
		return nil, err
	case w.Host.Booted && !now.There:
		return nil, port.Refuse("there is no such locale")
	case !hasLine(w, generated, nameOf(name).line()):
		return nil, port.Refuse("no line of %s has it made", generated)
	}
	if hasLine(w, defaults, "LANG="+name) {
		a["default"] = true
	}
	return a, nil
}

func hasLine(w *port.World, file, line string) bool {
	return strings.Contains("\n"+port.ReadOrEmpty(w.Host, file), "\n"+line+"\n")
}

// InFile is a part of the port.ResourceType: the locales that a file names, if golem can declare all of them.
func (l locales) InFile(ctx context.Context, w *port.World, file string) []string {
	if file != generated && file != defaults {
		return nil
	}
	var names []string
	for line := range strings.Lines(port.ReadOrEmpty(w.Host, file)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name := strings.TrimSuffix(line, " UTF-8")
		if file == defaults {
			name = strings.TrimPrefix(line, "LANG=")
		}
		if _, err := l.Adopt(ctx, w, name); err != nil {
			return nil
		}
		names = append(names, name)
	}
	return names
}

package mount

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golem/internal/lists"
	"golem/internal/phrases"
	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file"
	"golem/reconcilers/kit/single"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
)

// wantOptions plans the options of a file system that is already mounted. It applies the declared options, reverts the
// options that the glyph no longer declares, and keeps all others.
func wantOptions(w *port.World, v single.View[Mount], t single.Target[Mount]) (single.Target[Mount], error) {
	want := specOf(v.Glyph)
	have, others := v.Now.settings()
	declared, unchecked := want.settings(v.Now.Type)
	if declared["write"] == "ro" && (have["write"] == "ro" || have[systemWrite] == "ro") {
		delete(declared, systemWrite) // the mount or its file system is already read-only, and either is enough
		declared["write"] = have["write"]
	}
	next, found := maps.Clone(have), isFound(w, v)
	var wasUnchecked []string
	if v.Old != nil {
		base, err := undeclared(w, v, found)
		if err != nil {
			return t, err
		}
		var was settings
		was, wasUnchecked = specOf(v.Old).settings(v.Now.Type)
		now, _ := want.settings(v.Now.Type)
		for name := range was {
			if base[name] != "" && now[name] == "" {
				next[name] = base[name]
			}
		}
	}
	maps.Copy(next, declared)

	added, dropped := lists.Without(lists.Without(unchecked, wasUnchecked), others), lists.Without(wasUnchecked, unchecked)
	if v.First() {
		added = lists.Without(added, optionsAtBoot(w, port.ReadOrEmpty(w.Host, host.Fstab), v.Resource))
	}
	if later := slices.Concat(added, dropped); len(later) > 0 {
		t.Warnings = append(t.Warnings, port.Warning{Argument: "options", Message: fmt.Sprintf(
			"golem cannot check %s on a mounted file system. The change may count only from the next boot.", phrases.AndList(later))})
	}
	if found || devices.IsRemote(v.Now.Type) {
		added = nil // omit unknown options: golem could not revert them on a mount that it did not make, and a network mount would reject them
	}
	wrong := differing(have, next)
	t.To, t.Reason = v.Now, "already mounted"
	if len(wrong)+len(added) == 0 {
		return t, nil
	}
	t.To, t.Reason = v.Now.with(next, append(others, added...)), "its options change to "+want.options+"; the files stay"
	t.To.Declared = want.options
	if v.Old != nil && specOf(v.Old) == want {
		t.Cause = "it has " + have.words(wrong)
		t.Reason = port.JoinReasons(t.Cause, t.Reason)
	}
	return t, nil
}

// isFound reports whether the present mount is the one that was there before golem.
func isFound(w *port.World, v single.View[Mount]) bool {
	if v.Found.Named != "" {
		return v.Now.holds(w, v.Resource, v.Found.spec())
	}
	return v.Found.is() && v.Found.Source == v.Now.Source && v.Found.Type == v.Now.Type
}

// completeOriginal fills in the journal's description of a mount that existed before golem, so that an undo can mount
// it again. It adds details like the declared source. It returns nil if there is nothing to add.
func completeOriginal(w *port.World, v single.View[Mount]) *Mount {
	if v.Found.Named != "" || !isFound(w, v) {
		return nil
	}
	found, by := v.Found, specOf(v.Glyph)
	if v.Old != nil {
		by = specOf(v.Old)
	}
	found.Named, found.Root = by.source, v.Now.Root
	for _, word := range []string{"bind", "rbind"} {
		if hasOption(by.options, word) {
			found.Bind = word
		}
	}
	if layer := v.OnlyLayer(); found.SystemOptions == "" && layer != nil && !layer.Changed {
		found.SystemOptions = v.Now.SystemOptions // an older golem did not record these options; it never remounted, so the current ones are right
	}
	return &found
}

// undeclared returns the settings that a mount has if its glyph declares none.
func undeclared(w *port.World, v single.View[Mount], found bool) (settings, error) {
	base := Mount{Type: v.Now.Type, Options: "rw,relatime", SystemOptions: "rw"}
	if want := specOf(v.Glyph); found {
		base = v.Found
	} else if want.binds() {
		all, err := table(w)
		if err != nil {
			return nil, err
		}
		base = mountOf(all, devices.Resolve(w, want.source))
	}
	s, _ := base.settings()
	return s, nil
}

// optionsAtBoot returns the options of a target's line in the text of /etc/fstab.
func optionsAtBoot(w *port.World, table, target string) []string {
	written := target
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		if len(words) < 2 || path.Base(words[1]) != path.Base(target) {
			continue
		}
		if words[0][0] != '#' && realTarget(w, words[1]) == target {
			written = words[1]
		}
	}
	fields := strings.Fields(file.FstabRow([]byte(table), written, false))
	if len(fields) < 4 {
		return nil
	}
	return strings.Split(fields[3], ",")
}

// restoreOptions plans a remount with the old options, for a mount that existed before golem.
func restoreOptions(v single.View[Mount]) single.Target[Mount] {
	t := single.Target[Mount]{To: v.Found, Effect: port.EffectRestore, RunsPrograms: true}
	t.To.Source, t.To.Type, t.To.Root, t.To.OnFile = v.Now.Source, v.Now.Type, v.Now.Root, v.Now.OnFile
	have, _ := v.Now.settings()
	old, _ := t.To.settings()
	declared, _ := specOf(v.Glyph).settings(v.Now.Type)
	if specOf(v.Glyph).binds() {
		maps.DeleteFunc(old, func(name, _ string) bool { return !isMountFlag(name) })
	}
	wrong := differing(have, old)
	if len(wrong) == 0 {
		t.To = v.Now
	} else {
		t.Reason = "mounted with " + old.words(wrong) + " again"
	}
	unknown := slices.DeleteFunc(slices.Sorted(maps.Keys(declared)), func(name string) bool { return old[name] != "" })
	if len(unknown) > 0 {
		t.AddNote(declared.words(unknown) + " stays until the next boot: golem does not know the original")
	}
	return t
}

// adjust remounts a file system with the given settings and additional file system options. It passes both source and
// target to mount(8), which then adds no options from /etc/fstab.
func (e *mounter) adjust(want settings, more []string) error {
	now, err := e.look()
	if err != nil {
		return err
	}
	have, _ := now.settings()
	all := maps.Clone(have)
	maps.Copy(all, want)
	flags := flagWords(all, have)
	if system := slices.DeleteFunc(differing(have, want), isMountFlag); len(system)+len(more) > 0 {
		words := slices.Concat([]string{"remount", all.words(append([]string{systemWrite, "sync", "lazytime"}, system...))}, flags, more)
		if have, err = e.remount(now, words); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(differing(have, want), isMountFlag) {
		_, err = e.remount(now, append([]string{"remount", "bind", all["write"]}, flags...))
	}
	return err
}

// flagWords returns the options for a mount's flags, except rw and ro. It avoids "symfollow", which an older mount(8) rejects.
func flagWords(s, have settings) []string {
	var words []string
	for _, t := range mountFlags[1:] {
		if s[t.name] != "symfollow" || have[t.name] != "symfollow" {
			words = append(words, s[t.name])
		}
	}
	return words
}

// remount runs mount(8) and returns the new settings.
func (e *mounter) remount(now Mount, options []string) (settings, error) {
	source := cmp.Or(now.Source, "none")
	if err := e.run("mount", "-o", strings.Join(options, ","), "--", source, e.target); err != nil {
		return nil, err
	}
	now, err := e.look()
	have, _ := now.settings()
	return have, err
}

// Stays is one of single.Hooks. It names the options that an undo cannot revert, because golem does not know their opposite.
func (mounts) Stays(c single.Change[Mount], whole bool) string {
	_, added := c.From.settings()
	_, before := c.To.settings()
	isRemount := c.From.sameAs(c.To) && c.To.SystemOptions != ""
	if left := lists.Without(added, before); whole && isRemount && len(left) > 0 {
		return phrases.AndList(left) + " may stay until the next boot"
	}
	return ""
}

// realTarget resolves the links above a mount point. It returns a target that it cannot resolve as it is.
func realTarget(w *port.World, target string) string {
	if at, err := w.Resolve(target, false); err == nil && path.IsAbs(target) {
		return at.Real
	}
	return target
}

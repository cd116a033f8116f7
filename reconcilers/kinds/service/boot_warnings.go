package service

import (
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/systemd"
	"golem/reconcilers/system/unitfiles"
	"golem/reconcilers/system/unitsyntax"
	"golem/scrolls"
)

// The arguments state and enabled are independent, and a scroll that sets one usually means both. This file warns of the
// missing one, in the run that starts or enables the unit. Where the unit may start in another way, it says nothing.

// warnOfHalfState warns if the turn starts a unit that no boot starts, or enables one that stays down until the next boot.
func (t *turn) warnOfHalfState() {
	if t.w.Applying || t.glyph == nil || t.isOffline() {
		return
	}
	id, isUp := t.unit.ID, willRun(t.w, t.unit)
	onlyStarts := t.does("start") && !t.unit.Running() && !t.isDeclaredAnywhere("enabled")
	onlyEnables := t.does("enable") && !isUp && !t.isDeclaredAnywhere("state")
	if (!onlyStarts && !onlyEnables) || t.mayBeStartedByScroll() {
		return
	}
	index := unitfiles.Read(rootfs.Root(t.w.Host.Root))
	boot, settings := index.Boot(), t.plannedSettings(index)
	isInBoot := func(name string) bool { return boot[index.Unit(name).ID] != nil }
	if !slices.ContainsFunc(settings("WantedBy", "RequiredBy"), isInBoot) || isStartedOnDemand(id, index, boot, settings) {
		return
	}
	switch {
	case onlyStarts && !isInBoot(id):
		t.Warnings = append(t.Warnings, port.Warning{Argument: "enabled", Message: fmt.Sprintf(
			"Not in effect after a reboot: %s is not enabled, so no boot starts it. Write enabled = true, or false if that is meant.", id)})
	case onlyEnables && !slices.Contains(settings("Type"), "oneshot"):
		t.Warnings = append(t.Warnings, port.Warning{Argument: "state", Message: fmt.Sprintf(
			`Not in effect until a reboot: this run enables %s, but does not start it. To start it now, write state = "running".`, id)})
	}
}

// isDeclaredAnywhere reports whether any leaf sets an argument of the unit.
func (t *turn) isDeclaredAnywhere(argument string) bool {
	sets := func(g *scrolls.Glyph) bool { return g.Key == t.glyph.Key && g.Attrs[argument] != nil }
	return sets(t.glyph) || slices.ContainsFunc(t.w.Glyphs, sets)
}

// mereMention matches the lines of a unit file that name another unit without starting it.
var mereMention = pattern.Of(`(?m)^\s*(#|(After|Before|PartOf|Conflicts|Description)\s*=).*$`)

// mayBeStartedByScroll reports whether another glyph may start or enable the unit: the glyph names the unit, as a link, a
// command or another unit's file does, or it has the unit's timer, socket or path.
func (t *turn) mayBeStartedByScroll() bool {
	id := t.unit.ID
	stem, isService := strings.CutSuffix(id, ".service")
	activates := func(text string) bool {
		return isService && slices.Contains([]string{stem + ".timer", stem + ".socket", stem + ".path"}, path.Base(text))
	}
	isUnrelated := func(text string) bool {
		words := strings.FieldsFunc(mereMention().ReplaceAllString(text, ""), func(r rune) bool { return strings.ContainsRune(" \t\n=/'\";", r) })
		enables := slices.Contains(words, stem) && strings.Contains(text, "systemctl")
		return !slices.Contains(words, id) && !enables
	}
	return slices.ContainsFunc(t.w.Glyphs, func(g *scrolls.Glyph) bool {
		file := port.Str(g.Attrs, "path")
		switch {
		case activates(file), activates(port.Str(g.Attrs, "unit")):
			return true
		case g.Kind == Kind.Name, isFileOf(id, file):
			return false
		case g.Kind == "file" && host.HoldsUnits(file) && g.Files["source"] != "":
			return !isUnrelated(t.textOf(host.Node{Type: host.File, Local: g.Files["source"]}))
		case file != "" && !host.HoldsUnits(file):
			return false
		}
		return !isUnrelated(strings.Join(port.Strings(g.Attrs, "run"), " ")) || !scrolls.AllTexts(map[string]any(g.Attrs), isUnrelated)
	})
}

// isFileOf reports whether a path is a unit's file or one of its drop-ins.
func isFileOf(id, file string) bool {
	dir, name := host.Split(file)
	return strings.HasSuffix(dir, "/"+id+".d") || (slices.Contains(host.UnitDirs, dir) && (name == id || name == systemd.TemplateOf(id)))
}

// plannedSettings returns a function that lists the words of some settings, as the unit's file has them after this run.
func (t *turn) plannedSettings(index *unitfiles.Index) func(keys ...string) []string {
	file, isWritten := strings.CutPrefix(glyphWriting(t.w, t.unit.ID), "file:")
	if !isWritten {
		return index.Unit(t.unit.ID).Words
	}
	planned, _ := t.w.Planned(file)
	text := t.textOf(planned)
	return func(keys ...string) (words []string) {
		for s := range unitsyntax.Parse(text) {
			if slices.Contains(keys, s.Key) {
				words = append(words, strings.Fields(s.Value)...)
			}
		}
		return words
	}
}

// textOf returns the text of a planned unit file, or "" if it cannot be read. The file's own turn reports that.
func (t *turn) textOf(file host.Node) string {
	if file.Data != nil || (file.Local == "" && file.Blob == "") { // a URL is not fetched for a warning
		return string(file.Data)
	}
	content, err := replace.Open(file, t.w.Blobs)
	if err != nil {
		return ""
	}
	defer content.Close()
	text, _ := io.ReadAll(io.LimitReader(content, host.InlineSize))
	return string(text)
}

// isStartedOnDemand reports whether D-Bus starts a unit, or a timer, socket or path that a boot starts.
func isStartedOnDemand(id string, index *unitfiles.Index, boot map[string][]unitfiles.Pull, settings func(keys ...string) []string) bool {
	for other := range boot {
		isActivator := slices.Contains([]string{"timer", "socket", "path"}, systemd.Suffix(other))
		if isActivator && index.Triggered(index.Unit(other)).ID == id {
			return true
		}
	}
	return len(settings("BusName")) > 0
}

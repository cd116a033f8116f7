package file

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/edit"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/reconcilers/system/devices"
	"golem/state"
)

// onLeavingMount reports whether path is on a file system that this run may unmount, where the final cleanup could not
// reach it.
func onLeavingMount(w *port.World, path string) bool {
	return slices.ContainsFunc(w.RecordsOf(port.MountSort), func(r *state.Record) bool {
		return host.Beneath(path, r.Resource) && w.Declares(port.MountSort, r.Resource) == nil
	})
}

// emptied lists empty subdirectories, outermost first, that must be deleted so that their parent can be removed before
// its file system is unmounted. It is stored in Turn.Work.
type emptied []string

// planEmptied plans the removal of the empty directories that golem created inside a directory that is removed before
// an unmount.
func planEmptied(w *port.World, t *port.Turn) error {
	if t.ByProduct() || !onLeavingMount(w, t.Resource) {
		return nil
	}
	var gone emptied
	for _, dir := range slices.Backward(place.MadeBeneath(w, t.Resource)) {
		names, err := w.Names(dir)
		if err != nil {
			return err
		}
		if len(names) == 0 {
			gone = append(emptied{dir}, gone...)
			w.SetPlanned(dir, host.Nothing())
		}
	}
	t.Work = gone
	return nil
}

// warnOfBoot warns of each new line in /etc/fstab that the boot depends on, and that no mount glyph tests first.
func warnOfBoot(w *port.World, t *port.Turn) {
	for _, part := range t.Step.Glyphs {
		g := part.New
		writesRow := g != nil && g.Kind == FstabKind.Name && part.Changed
		if !writesRow || w.Applying {
			continue
		}
		args := edit.FstabArgumentsOf(g.Attrs)
		if args.IsSwap() {
			continue
		}
		words := edit.FstabWords(args)
		optional := slices.ContainsFunc(strings.Split(words[3], ","), func(option string) bool {
			return option == "nofail" || option == "noauto" || option == "_netdev"
		})
		if optional || devices.IsRemote(words[2]) || w.Declares(port.MountSort, args.Target) != nil {
			continue
		}
		warning := port.Warning{Key: g.Key, Argument: "options", Message: "golem has not tried this line. If it cannot be mounted, the next " +
			"boot ends in emergency mode. Add the option nofail, or declare a mount, which golem tries."}
		if args.Target == "/" {
			warning.Message = "golem has not tried this line. If it is wrong, the next boot may fail. Check it with: findmnt --verify"
		}
		if w.Host.IsUp() && devices.Missing(w, args.Source) {
			warning.Argument, warning.Message = "source", fmt.Sprintf("There is no %s on this host now. %s", args.Source, warning.Message)
		}
		t.Warnings = append(t.Warnings, warning)
	}
}

// warnOfRivals warns of a second line of /etc/fstab for the target of a glyph.
func warnOfRivals(w *port.World, t *port.Turn) {
	for _, part := range t.Step.Glyphs {
		g := part.New
		isFstab := g != nil && g.Kind == FstabKind.Name
		if !isFstab || w.Applying || edit.RivalFstabRow(t.Replacement.To.Data, g.Attrs) == "" {
			continue
		}
		t.Warnings = append(t.Warnings, port.Warning{Key: g.Key, Argument: "target", Message: host.Fstab +
			" has a second line for this target, which says something else. The boot takes the first, and mount -a may take both. Remove the second."})
	}
}

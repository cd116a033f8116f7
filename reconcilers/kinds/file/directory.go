package file

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/kinds/file/recursive"
	"golem/reconcilers/kit/place"
	"golem/reconcilers/port"
	"golem/scrolls"
)

var DirectoryKind = port.Kind{
	Sort: port.PathSort, Traced: true, Kind: directoryWords, Form: formOfDirectory, Triggers: recursive.Triggers,
	UndoneAfter: ownsCheckout,
	Base: &port.Base{
		Type: host.Dir,
		Make: func(w *port.World, g, was *scrolls.Glyph, beneath, now host.Node) (host.Node, error) {
			return place.WithMetadata(w, host.Node{Type: host.Dir}, g, was, beneath, now, host.DefaultDirMode)
		},
	},
}

var directoryWords = scrolls.Kind{
	Name: "directory", Version: 1, SharedByScrolls: true, LabelAttr: "path", Combines: true, ReadsIfAbsent: []string{"path", "purge"},
	Doc: "A directory, and with `recursive` the owners and modes of all that is beneath it. " +
		"Directories that the system needs, like `/root`, can get a mode, an owner and a " +
		"group; golem neither creates nor removes them. With `ensure = \"absent\"`, golem removes an empty directory. With " +
		"`purge = true`, it refuses while the directory holds what another glyph changed: undo that glyph in an earlier leaf or run. " +
		"A directory that golem created as a parent counts as new when you declare it, unless an earlier glyph or another scroll has " +
		"something in it. Then it keeps the owner that it took from the directory above; set `owner` to be sure of one. When you " +
		"remove the glyph from the scroll, golem removes the directory only if golem created it and it is empty. That happens " +
		"at the end of the run; the plan names what the directory still holds. A directory that existed before golem gets " +
		"back its mode, owner and group. One that came with a checkout, a user, a package or a command goes when that is undone.",
	Attrs: []scrolls.Attr{
		place.PathAttr,
		place.WithDefault(place.ModeAttr, "unchanged; `0755` for a new one"),
		place.WithDefault(place.OwnerAttr, "unchanged; golem's own user for a new one"),
		place.WithDefault(place.GroupAttr, "unchanged; golem's own group for a new one"),
		{
			Name: "recursive", Type: cty.Bool, Default: "`false`",
			Doc: "Whether `owner` and `group` hold for [all beneath it](#all-beneath-it), and `mode` for the directories there.",
		},
		{
			Name: "file_mode", Type: cty.String, Exact: true, Hint: place.ModeAttr.Hint, Default: "unchanged",
			Doc: "With `recursive`: the permissions of the files beneath it, as octal digits. Executable files stay executable.",
		},
		ensureAttr,
		{
			Name: "purge", Type: cty.Bool, Sum: scrolls.Unanimous, Default: "`false`",
			Doc: "With `ensure = \"absent\"`: remove the directory though it holds something. golem moves it aside, to `.golem-kept-NAME` " +
				"beside it, and back when you remove the glyph from the scroll. It removes no user's home.",
		},
	},
	Identity: recursive.Identity, Check: checkDirectory, Canonical: canonicalDirectory, Brings: recursive.Brings,
	Surface: func(a scrolls.Attrs) (string, bool) { return pathOf(a), !recursive.IsForm(a) },
}

// formOfDirectory returns the port.Kind that handles a recursive directory's contents or ensure = "absent". It returns
// nil for an ordinary directory.
func formOfDirectory(a scrolls.Attrs) *port.Kind {
	if recursive.IsForm(a) {
		return &recursive.Form
	}
	return absentAs(&absentDirectory)(a)
}

// ownsCheckout reports whether a directory's contents are a git checkout, and get an owner. The checkout is undone first,
// while that user still owns its .git: root must not run git with settings that the user may have changed.
func ownsCheckout(directory, other *scrolls.Glyph) bool {
	setsOwners := recursive.IsForm(directory.Attrs) && directory.Attrs["owner"] != nil
	return setsOwners && other.Kind == "git" && pathOf(directory.Attrs) == pathOf(other.Attrs)
}

// checkDirectory validates the arguments of a directory, without accessing the host.
func checkDirectory(a scrolls.Attrs) []scrolls.Problem {
	if recursive.IsForm(a) {
		return nil // derived from a directory glyph that was already validated
	}
	args := argumentsOf(a)
	problems := slices.Concat(place.CheckMode(a), checkEnsure(a, args), recursive.Check(a))
	mayGetMeta := args.path != "/" && !host.IsKernels(args.path)
	onlySetsMeta := args.recursive || (args.setsMetadata() && mayGetMeta)
	if host.Protected[args.path] && onlySetsMeta {
		return problems // golem neither creates nor removes a system directory, and recursive.Check refuses recursive
	}
	return append(host.CheckPath("path", args.path), problems...)
}

func canonicalDirectory(a scrolls.Attrs) scrolls.Attrs {
	c := maps.Clone(port.WithoutPresent(a))
	if mode, ok := place.ModeOf(a); ok {
		c["mode"] = host.ModeText(mode)
	}
	if mode, ok := recursive.FileModeOf(a); ok {
		c["file_mode"] = host.ModeText(mode)
	}
	if c["recursive"] == false {
		delete(c, "recursive")
	}
	return c
}

// warnOfRuntimeDirectory warns of a declared directory in /run, which is empty after a boot.
func warnOfRuntimeDirectory(t *port.Turn) {
	if !host.Beneath(t.Resource, "/run") || t.Replacement.To.Type != host.Dir {
		return
	}
	for _, g := range t.Set {
		t.Warnings = append(t.Warnings, port.Warning{Key: g.Key, Argument: "path", Message: "A boot removes this directory, like everything " +
			"in /run. If a service needs it, set RuntimeDirectory in its unit, or add a line to a file in /etc/tmpfiles.d."})
	}
}

package testcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golem/commands/fleet"
	"golem/commands/load"
	"golem/commands/testcmd/sandbox"
	"golem/internal/pattern"
	"golem/internal/phrases"
	"golem/scrolls"
)

// A version is one of a host's scrolls in the working directory, or in the commit of --from.
type version struct {
	loader     *load.Loader
	member     *scrolls.Member // nil without an inventory
	path       string
	hasNetwork bool
	selection  *selection
	// successor is the version in the working directory, if this one comes from a commit.
	successor *version
	// keepsProtect is false where a glyph's protect would stop the test's own rollback or destroy.
	keepsProtect bool

	earlier  *version // the same scroll in the commit of --from, or nil
	revision int      // in the container; 0 if the version is not applied

	// The latest load sets these fields.
	summary
	secrets missingSecrets
	part    part
	skipped []skipped
}

// A summary has the facts about a loaded scroll that the steps need.
type summary struct {
	name, source, dir string
	ignoredChecks     []string
	mountPoints       []string
	isProtected       bool
	staysUp           time.Duration // the longest stays_up of a leaf that declares a service or writes its unit
}

var ownService = pattern.Of(`/systemd/system/.*\.service`)

func summarize(scroll *scrolls.Scroll) summary {
	s := summary{name: scroll.Name, source: scroll.Source, dir: scroll.Dir, ignoredChecks: scroll.Policies[""].IgnoredChecks()}
	for _, leaf := range scroll.Leaves {
		for _, g := range leaf.Glyphs {
			s.isProtected = s.isProtected || g.Protect
			if g.Kind == "mount" && text(g, "ensure") != "absent" {
				s.mountPoints = append(s.mountPoints, g.Key.Parts()[0])
			}
			if g.Kind == "process" || g.Kind == "service" || ownService().MatchString(text(g, "path")) {
				s.staysUp = max(s.staysUp, leaf.Policy.UpTime())
			}
		}
	}
	return s
}

func newVersion(loader *load.Loader, member *scrolls.Member, path string, hasNetwork bool, s *selection) *version {
	if hasNetwork && loader.Inventory != nil {
		loader.Inventory.ReplaceSensitive(placeholder) // ansible-inventory has decrypted the vaults
	}
	return &version{loader: loader, member: member, path: path, hasNetwork: hasNetwork, selection: s}
}

// placeholder returns the value of a secret that the test does not have. It contains no name, which reports would redact.
func placeholder(variable string) string {
	return fmt.Sprintf("placeholder%.12x", sha256.Sum256([]byte(variable)))
}

// hostName returns the name of the host that the container stands in for.
func (v *version) hostName() string {
	if v.member == nil {
		return "test"
	}
	return v.member.Name
}

// withSelection adds --target and --exclude, as far as they concern this version, to the flags of a plan or an apply.
func (v *version) withSelection(flags ...string) []string { return append(flags, v.part.flags...) }

// validate loads the scroll without a container, as golem validate does.
func (v *version) validate(ctx context.Context) (*scrolls.Scroll, error) {
	o := v.loader.OfflineOptions(ctx, v.member)
	o.Facts["test"] = true
	v.secrets.useIn(&o, v.path)
	scroll, err := scrolls.Load(v.path, o)
	if err != nil {
		return nil, v.secrets.explain(v.loader.AddHint(err))
	}
	v.name = scroll.Name
	v.selection.note(scroll)
	_, err = checkModules(scroll, v.hasNetwork)
	return scroll, err
}

// loadAhead stands in for load while the container lacks something that an earlier scroll will bring.
func (v *version) loadAhead(ctx context.Context) (*scrolls.Scroll, error) {
	scroll, err := v.validate(ctx)
	if err == nil {
		v.summary = summarize(scroll)
		removeUnsupported(scroll)
		v.part = v.selection.partOf(scroll)
	}
	return scroll, err
}

// load is a fleet.LoadFunc. It returns the part of the scroll that the container can hold.
func (v *version) load(ctx context.Context, _ *fleet.Host, r fleet.RemoteSource) (*scrolls.Scroll, error) {
	o := v.loader.RemoteOptions(ctx, &fleet.Host{InventoryEntry: v.member}, r)
	o.Read, o.DefaultName, o.Facts = r.ReadData, nil, maps.Clone(r.Facts)
	o.Facts["test"] = true // also if the scroll has deleted the container's marker
	if !v.hasNetwork {
		o.Facts["address"], o.Facts["interface"] = sandbox.OfflineAddress, sandbox.OfflineInterface
	}
	v.secrets.useIn(&o, v.path)
	if v.successor != nil {
		o.Name = v.successor.name
	}
	scroll, err := scrolls.Load(v.path, o)
	if err != nil {
		return nil, v.secrets.explain(err)
	}
	modules, err := checkModules(scroll, v.hasNetwork)
	if err != nil {
		return nil, err
	}
	for _, g := range scroll.Glyphs() {
		g.Protect = g.Protect && v.keepsProtect
	}
	v.summary = summarize(scroll)
	v.selection.note(scroll)
	v.skipped = slices.Concat(v.secrets.skipped(v.hasNetwork), modules, removeUnsupported(scroll))
	v.part = v.selection.partOf(scroll)
	if v.successor != nil { // the host must take both versions for one scroll
		scroll.Source, scroll.Dir = v.successor.source, v.successor.dir
	}
	return scroll, nil
}

// atCommit returns the version of the scroll in an exported commit, or nil if the commit lacks the scroll. The inventory and the
// files of variables also come from that commit, if it has them.
func (v *version) atCommit(ctx context.Context, commit fleet.Commit, exported string) (*version, error) {
	inCommit := func(path string) string { return counterpart(path, commit.Top, exported) }
	if inCommit(v.path) == "" {
		return nil, nil
	}
	loader, err := v.loader.Relocated(ctx, v.path, func(path string) string { return cmp.Or(inCommit(path), path) })
	if err != nil {
		return nil, err
	}
	member := v.member
	if member != nil {
		if member = loader.Inventory.Member(member.Name); member == nil {
			return nil, phrases.WithHint(fmt.Sprintf("read the commit %.8s: its inventory has no host %s", commit.ID, v.member.Name),
				"name an older host with --host, or leave out --from")
		}
	}
	earlier := newVersion(loader, member, loader.Paths[0], v.hasNetwork, v.selection)
	earlier.successor, earlier.keepsProtect = v, true
	_, err = earlier.validate(ctx)
	return earlier, err
}

// counterpart returns the file below to that corresponds to a path below from, or "" if there is none.
func counterpart(path, from, to string) string {
	full, err := scrolls.Abs(path)
	if err == nil {
		full, err = filepath.EvalSymlinks(full)
	}
	if err != nil {
		return ""
	}
	relative, err := filepath.Rel(from, full)
	if err != nil || !filepath.IsLocal(relative) {
		return ""
	}
	if _, err := os.Stat(filepath.Join(to, relative)); err != nil {
		return ""
	}
	return filepath.Join(to, relative)
}

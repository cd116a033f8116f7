package upgrade

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/aptget"
	"golem/reconcilers/system/rpm"
	"golem/scrolls"
	"golem/state"
)

// A Wish holds the command-line options of an upgrade or its rollback.
type Wish struct {
	// Packages and Excluded select packages, like "nginx", "php*" or "apt:nginx". If Packages is empty, all are upgraded.
	Packages          []string                `json:"Packages"`
	Excluded          []string                `json:"Excluded"`
	Security          bool                    `json:"Security"`
	Full              bool                    `json:"Full"`
	AutoremoveKernels bool                    `json:"AutoremoveKernels"`
	Settings          scrolls.UpgradeSettings `json:"Settings"`
	// FailedSources are the sources that were unreachable when the plan was shown. The apply does not update the lists again.
	FailedSources []port.FailedSource `json:"FailedSources"`
	// Blocks are the versions to leave out, the oldest first. With OverridesBlocks, the plan only names them.
	Blocks          []Block `json:"Blocks,omitempty"`
	OverridesBlocks bool    `json:"OverridesBlocks,omitempty"`
	// Kept is the number of upgrades that remain available for rollback.
	Kept int `json:"Kept"`

	// Back requests a rollback. Number identifies the upgrade to roll back; it is 0 if crash recovery has already undone it.
	Back   bool  `json:"Back"`
	Number int64 `json:"Number"`
	// OnlyNewest stops a rollback from falling back to an older upgrade when the newest has nothing to roll back. In a
	// fleet, all hosts must roll back the same rollout.
	OnlyNewest bool `json:"OnlyNewest"`
	// versions limits an upgrade to one version of each of some packages.
	versions map[string]string
	// Reboots is set if golem will reboot the host afterwards when required.
	Reboots bool `json:"Reboots"`
}

// Kind is an internal glyph kind that carries the options of an upgrade to the planner. No scroll can declare it.
var Kind = port.Kind{
	Sort: port.UpgradeSort, IsInternal: true,
	Kind: scrolls.Kind{Name: "(upgrade)", Version: 1, Identity: func(scrolls.Attrs) []string { return []string{resource} }},
}

const (
	leaf     = "packages"
	resource = "upgrade"
	wishAttr = "wish"
)

// Scroll returns a synthetic scroll that, when applied, performs the requested upgrade or rollback. It overrides the
// given policy, so that a failed upgrade is undone and not retried.
func Scroll(wish Wish, policy scrolls.Policy) *scrolls.Scroll {
	policy.OnExhaust, policy.Retry.MaxAttempts = "rollback", 1
	attrs := scrolls.Attrs{wishAttr: string(host.Encode(wish))}
	g := &scrolls.Glyph{Kind: Kind.Name, Key: Kind.KeyOf(attrs), Attrs: attrs, Version: Kind.Version, Leaf: leaf}
	return &scrolls.Scroll{
		Name: port.UpgradeLineage, Leaves: []*scrolls.Leaf{{Path: leaf, Policy: policy, Glyphs: []*scrolls.Glyph{g}}},
		Policies: map[string]scrolls.Policy{"": policy, leaf: policy},
	}
}

func wishOf(g *scrolls.Glyph) (wish Wish, err error) {
	if err := json.Unmarshal([]byte(port.Str(g.Attrs, wishAttr)), &wish); err != nil {
		return wish, fmt.Errorf("read what to upgrade: %w", err)
	}
	return wish, nil
}

// Reconciler implements port.Reconciler for upgrades.
type Reconciler struct {
	openStore func(*port.World) checkpoint.Store
}

// Refresh is a part of the port.ResourceType. It waits for a running apt, and updates the package lists.
func (Reconciler) Refresh(ctx context.Context, w *port.World, declared, _ []*scrolls.Glyph) error {
	at := slices.IndexFunc(declared, func(g *scrolls.Glyph) bool { return g.Kind == Kind.Name })
	if at < 0 {
		return nil
	}
	wish, err := wishOf(declared[at])
	if err != nil {
		return err
	}
	client, left := plainApt(ctx, w), w.Timeout
	if locked := aptget.Locked(w.Host); locked != nil && !client.AwaitRelease(locked, &left) {
		return cmp.Or(ctx.Err(), fmt.Errorf("%s: %w", wish.verb(), locked))
	}
	if wish.Back {
		return nil
	}
	return updateLists(ctx, w, wish)
}

// verb returns the name of the operation, as a prefix for errors.
func (w Wish) verb() string {
	if w.Back {
		return "roll back the upgrade"
	}
	return "upgrade"
}

// plainApt returns an apt client that does not record file changes.
func plainApt(ctx context.Context, w *port.World) aptget.Client {
	return aptget.New(ctx, w, func(c host.Command) (host.Output, error) { return w.Host.Do(ctx, c) })
}

// A work holds the state of an upgrade or rollback, from planning to apply.
type work struct {
	wish   Wish
	record Record
	call   aptget.Upgrade
	sizes  sizes
	edited []string            // the edited conffiles
	units  map[string][]string // each package's services before the upgrade
	// files are the files that the upgrade replaces. shippers maps each file to the packages that ship it.
	files    []string
	shippers map[string][]string
	// data lists the servers' data files to back up first.
	data []string
	// converting lists the packages whose new version may convert its data.
	converting []string
	// sets has the data to copy into checkpoints, and openStore opens their store.
	sets      []*port.DataSet
	openStore func(*port.World) checkpoint.Store
	// freedInBoot is the space in /boot that purging unused kernels frees, in bytes.
	freedInBoot int64
	// undone is the upgrade to roll back.
	undone Record
	// turn is the planned upgrade or rollback. It is built in the method Locate, not in Turn, so that a planning error is
	// not reported as an error in a scroll.
	turn *port.Turn
}

const workName = "the upgrade's work"

// Locate implements port.Reconciler. It plans the whole upgrade or rollback.
func (r Reconciler) Locate(ctx context.Context, w *port.World, glyphs []*scrolls.Glyph, _ []port.Gone) (map[*scrolls.Glyph]port.Spot, []port.Mistake, error) {
	if len(glyphs) == 0 {
		return map[*scrolls.Glyph]port.Spot{}, nil, nil
	}
	spots := map[*scrolls.Glyph]port.Spot{glyphs[0]: {Resource: resource}}
	if rpm.Manages(w.Host) {
		return spots, nil, errRPMHost
	}
	wish, err := wishOf(glyphs[0])
	if err != nil {
		return spots, nil, err
	}
	k := port.Remember(w, workName, func() *work { return &work{wish: wish, turn: &port.Turn{}, openStore: r.openStore} })
	k.turn.Upgrade = &port.Upgrade{
		Back: wish.Back, KeptBack: []port.KeptBack{}, NotRestarted: []port.NotRestarted{}, RebootFor: []string{}, Notes: []string{},
	}
	switch {
	case *awaitsRecovery(w):
		k.addMessage("What comes after that shows once it is done: golem recover.")
	case len(w.Host.Run.MovedData) > 0:
		err = k.planForData(ctx, w)
	case !wish.Back:
		err = k.planUpgrade(ctx, w)
	case wish.Number != 0:
		err = k.planRollback(ctx, w)
	}
	if err != nil {
		return spots, nil, fmt.Errorf("%s: %w", wish.verb(), err)
	}
	return spots, nil, nil
}

func (k *work) addMessage(format string, args ...any) {
	k.turn.Upgrade.Notes = append(k.turn.Upgrade.Notes, fmt.Sprintf(format, args...))
}

// Turn returns the change that Locate planned. The apply reuses it; checkUnmoved refuses it if the host has changed.
func (Reconciler) Turn(_ context.Context, w *port.World, r port.Request) (*port.Turn, error) {
	k := port.Remember(w, workName, func() *work { return r.Planned.Work.(*work) })
	t := *k.turn
	t.Request, t.Work = r, k
	if len(t.Changes) > 0 {
		t.Acts, t.RunsPrograms = true, true
		t.Step = &state.Step{Lineage: r.Lineage, Leaf: r.Leaf, Sort: r.Sort, Resource: r.Resource, Inverse: host.Encode(k.record)}
	}
	return &t, nil
}

// Prepare implements port.Reconciler.
func (Reconciler) Prepare(context.Context, *port.World, *port.Turn) error { return nil }

// Capture implements port.Reconciler. It runs the downloads and checks before the first change. The old files are saved
// later, in the step's log.
func (Reconciler) Capture(ctx context.Context, w *port.World, _ port.Store, turns []*port.Turn) error {
	t := turns[0]
	k := t.Work.(*work)
	err := k.checkUnmoved(ctx, w)
	if err == nil && !k.wish.Back && len(k.record.Packages) > 0 {
		err = k.fetch(ctx, w)
	}
	if err == nil && !k.wish.Back {
		k.record.Suspects, err = k.findSuspects(w.Host)
		k.turn.Upgrade.Suspects = k.record.Suspects
	}
	if err == nil {
		k.record.Boot = w.Host.BootID()
		k.record.Ran, err = runningUnits(ctx, w)
	}
	if err == nil {
		k.record.Daemons, err = restartedSince(w.Host, 0)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", k.wish.verb(), err)
	}
	t.Step.Inverse = host.Encode(k.record)
	return nil
}

// Enact implements port.Reconciler.
func (Reconciler) Enact(ctx context.Context, w *port.World, store port.Store, turns []*port.Turn) (int, error) {
	defer w.Forget()
	t := turns[0]
	k := t.Work.(*work)
	ctx = context.WithoutCancel(ctx) // an interrupt must not leave packages half installed
	t.Planned.Units = nil            // replaced below by the actual restarts
	err := k.takeCheckpoints(ctx, w)
	if err == nil {
		err = k.saveData(w, store, t)
	}
	if err != nil {
		return 0, err
	}
	if k.wish.Back {
		return 0, k.rollBack(ctx, w, store, t)
	}
	if k.turn.Upgrade.Purged, err = k.record.purgeKernels(ctx, w); err != nil || len(k.record.Packages) == 0 {
		return 0, err
	}
	return 0, k.upgrade(ctx, w, t)
}

// Foresee implements port.Reconciler. It only records that an interrupted upgrade awaits recovery. It cannot predict the
// result, because apt refuses to simulate while packages are half installed.
func (Reconciler) Foresee(ctx context.Context, w *port.World, _ *state.Step) error {
	*awaitsRecovery(w) = true
	return nil
}

func awaitsRecovery(w *port.World) *bool {
	return port.Remember(w, "an upgrade awaits recovery", func() *bool { return new(bool) })
}

// Stays describes the changes that the undo of s left in place.
func (Reconciler) Stays(s *state.Step, _ bool) string { return s.Stays }

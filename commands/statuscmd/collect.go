package statuscmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golem/apply"
	"golem/apply/revisions"
	"golem/commands/checkcmd"
	"golem/commands/command"
	"golem/commands/runcmd"
	"golem/commands/status"
	"golem/internal/phrases"
	"golem/plan"
	"golem/reconcilers/backup"
	"golem/reconcilers/backup/interlock"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/stopped"
	"golem/reconcilers/upgrade"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// A collector fills in a host's status. It aborts on a journal error or an unknown --name, and lists other errors in
// Host.Problems.
type collector struct {
	*status.Host
	env     *command.Env
	journal *state.Reader
	snap    *state.Snapshot
	world   *port.World
}

func (c *collector) collect(ctx context.Context) (err error) {
	if c.snap, err = c.journal.Snapshot(); err != nil {
		return err
	}
	if err := command.CheckLineageExists("status", c.env.Global.Name, c.snap); err != nil {
		return err
	}
	applied, err := apply.AppliedChecks(c.journal, c.snap, c.env.Global.Name)
	if err != nil {
		return err
	}
	plan.LearnSecrets(&c.env.Host.Secrets, nil, c.snap, c.snap.Owed)
	for _, scroll := range applied {
		plan.LearnSecrets(&c.env.Host.Secrets, scroll, nil, nil)
	}
	c.Busy, c.world = cmp.Or(c.snap.Busy, interlock.RunningRestore(c.env.Host)), port.NewWorld(c.env.Host, c.journal)
	defer c.world.Close()
	c.world.SetRecords(c.snap.Records)
	if c.LastUpgrade, err = c.lastRun(port.UpgradeLineage); err != nil {
		return err
	}
	if stamp := status.ReadStamp(c.env.JournalPath, status.NoScroll); stamp != nil && c.env.Global.Name == "" {
		c.FailedFirstRun = &stamp.Run
	}
	for _, scroll := range applied {
		if scroll.Name == port.UpgradeLineage {
			continue
		}
		if err := c.addScroll(ctx, scroll); err != nil {
			return err
		}
	}
	if _, stopped := stopped.ByBackup(c.env.Host); stopped != "" && c.Busy == nil {
		c.AddProblem(status.Note, "", "a backup is running, and has stopped "+stopped, "")
	}
	if c.env.Host.Booted {
		c.addUnknown("failed units", c.addFailedUnits(ctx, applied))
		c.addUnknown("the checks that runs broke", c.addBreaks(ctx))
		c.addUnknown("changes that are not in effect", c.addNotInEffect(ctx, applied))
		c.addUnknown("waiting upgrades", c.addUpgrades(ctx))
		c.addUnknown("the verifications of the backup", c.addBackupNotes())
		why, err := apply.RebootReasons(c.env.Host)
		c.Reboot = append(c.Reboot, why...)
		c.addUnknown("new kernels", err)
	}
	c.addUnknown("the checkpoints", c.addWaysBack())
	c.addUnknown("the sizes of the journal's files", c.addLargeJournal())
	c.addOpenQuestions()
	return errors.Join(c.addDrain(), c.addPending())
}

// addOpenQuestions adds a note for each program that gave no answer, unless a problem names it already.
func (c *collector) addOpenQuestions() {
	var messages []string
	for _, p := range c.Problems {
		messages = append(messages, p.Text)
	}
	for _, sentence := range c.env.Host.Unanswered.Take(messages...) {
		c.AddProblem(status.Note, "", c.env.UI.OneLine(strings.TrimSuffix(sentence, ".")), "")
	}
}

// addUnknown adds the problem "<subject> are not known" if err is not nil.
func (c *collector) addUnknown(subject string, err error) {
	if err != nil {
		c.AddProblem(status.Note, "", subject+" are not known: "+c.env.UI.OneLine(err.Error()), c.env.UI.OneLine(phrases.HintOf(err)))
	}
}

// addBackupNotes adds the last verification of the backup. The module's check reports one that has failed.
func (c *collector) addBackupNotes() error {
	notes, err := backup.Notes(c.env.Host)
	for _, note := range notes {
		c.AddProblem(status.Note, "", note.Text, note.Next)
	}
	return err
}

// lastRun returns the named scroll's most recent run, or nil if the scroll never ran.
func (c *collector) lastRun(name string) (run *status.Run, err error) {
	var newest *state.Revision
	if number := c.snap.Revision(name); number > 0 {
		if newest, err = c.journal.Revision(name, number); err != nil {
			return nil, err
		}
	}
	reboots, err := apply.Reboots(c.journal)
	if err != nil {
		return nil, err
	}
	run = status.LastRun(status.ReadStamp(c.env.JournalPath, name), newest, reboots)
	if run != nil {
		run.Cause = c.env.UI.OneLine(run.Cause)
	}
	return run, nil
}

// addScroll adds the status of an applied scroll. The argument comes from apply.AppliedChecks, so it has checks but no
// glyphs. A scroll that manages nothing after golem destroy or golem try, or that has left its list, is skipped.
func (c *collector) addScroll(ctx context.Context, scroll *scrolls.Scroll) error {
	run, err1 := c.lastRun(scroll.Name)
	last, err2 := c.journal.LastApplied(scroll.Name)
	match, err3 := status.ReadMatch(c.env.JournalPath, c.journal, scroll.Name)
	checkouts, err4 := c.checkoutsOf(scroll.Name)
	revisions, err5 := c.journal.Revisions(scroll.Name)
	var listing *scrolls.Listing
	if err := cmp.Or(err1, err2, err3, err4, err5, state.ListingRow.Of(scroll.Name).Load(c.journal, &listing)); err != nil {
		return err
	}
	hasGlyphs := slices.ContainsFunc(c.snap.Applied, func(a state.Applied) bool { return a.Lineage == scroll.Name })
	isUndone := run.Command == "destroy" || (listing != nil && listing.HasLeft)
	isOver := run.Command == "try" || (isUndone && !run.Failed)
	if isOver && !hasGlyphs {
		return nil
	}
	own := status.Scroll{
		Name: scroll.Name, Revision: c.snap.Revision(scroll.Name), LastRun: *run, Drift: c.driftOf(ctx, scroll.Name),
		FailingChecks: []status.Finding{}, FailedUnits: []status.Finding{}, MatchesCommit: match.Commit, Checkouts: checkouts,
		Origin: status.Origin{Source: c.snap.Lineages[scroll.Name].Source, Ancestry: match.Ancestry, Releases: status.ReadReleases(revisions, match)},
	}
	own.Origin.WasListed = listing != nil
	if last != nil {
		own.Origin.Checkout = last.Run.Checkout
		own.Commit, own.AppliedBy, own.AppliedAt = last.Run.Checkout.Commit, c.env.UserOf(last.Run), status.NormalizeTime(last.At)
	}
	if err := c.addWaiting(ctx, &own); err != nil {
		return err
	}
	for _, r := range checkcmd.RunChecks(ctx, c.env, c.world, c.snap, c.withoutIgnoredChecks(scroll)) {
		if r.Outcome != checkcmd.Skipped {
			own.Checks++
		}
		if r.Outcome == checkcmd.Failed {
			own.FailingChecks = append(own.FailingChecks, status.Finding{Name: r.Check, Description: r.Description, Cause: c.env.UI.OneLine(r.Cause)})
		}
	}
	c.Scrolls = append(c.Scrolls, own)
	return nil
}

// withoutIgnoredChecks returns a copy of an applied scroll without the checks that ignore_checks covers.
func (c *collector) withoutIgnoredChecks(scroll *scrolls.Scroll) *scrolls.Scroll {
	ignored, _ := checkcmd.IgnoredChecks(c.env, []*scrolls.Scroll{scroll}) // addNotInEffect reports an unreadable policy
	own := &scrolls.Scroll{Name: scroll.Name}
	for _, leaf := range scroll.Leaves {
		if checks.IsIgnored(ignored, checks.LeafPattern(leaf.Path)) {
			leaf = &scrolls.Leaf{Path: leaf.Path, Policy: leaf.Policy}
		}
		own.Leaves = append(own.Leaves, leaf)
	}
	return own
}

// addWaysBack names the command that restores the data of each scroll that does not work after a failed or undone migration.
func (c *collector) addWaysBack() error {
	for _, s := range c.Scrolls {
		if len(s.FailingChecks)+len(s.FailedUnits) == 0 {
			continue
		}
		keys, wayBack, err := revisions.FindWayBack(c.env.Host, c.journal, s.Name)
		if err != nil {
			return err
		}
		if wayBack != "" {
			c.AddProblem(status.Note, s.Name, "an update failed or was undone, and may have left the data of "+keys+" migrated; a checkpoint has the earlier data", wayBack)
		}
	}
	return nil
}

// checkoutsOf returns the git glyphs of a scroll with their recorded commits.
func (c *collector) checkoutsOf(name string) ([]status.ManagedCheckout, error) {
	all := []status.ManagedCheckout{}
	for _, a := range c.snap.Applied {
		if a.Lineage != name || a.Key.Kind() != "git" {
			continue
		}
		checkout := status.ManagedCheckout{Path: a.Resource}
		if record := c.snap.Records[a.Sort+":"+a.Resource]; record != nil && len(record.After) > 0 {
			if err := json.Unmarshal(record.After, &checkout); err != nil {
				return nil, fmt.Errorf("read the commit of %s: %w", a.Key, err)
			}
		}
		all = append(all, checkout)
	}
	return all, nil
}

// driftOf returns the glyphs of a scroll that changed on the host, or nil if that cannot be determined.
func (c *collector) driftOf(ctx context.Context, name string) []status.Finding {
	if c.Busy != nil {
		return nil
	}
	next := host.CommandText([]string{"golem", "plan", "--drift", "--name", name})
	p, err := runcmd.PlanRepair(ctx, c.env, name, c.journal, c.snap)
	if err == nil {
		err = p.Lacks()
	}
	if err != nil {
		kind := status.Drift // the scroll could be planned when it was applied, so the host has changed
		if p != nil || errors.As(err, new(*port.UnavailableError)) {
			kind = status.Note
		}
		c.AddProblem(kind, name, "golem cannot compare the host with it: "+c.env.UI.OneLine(err.Error()), next)
	}
	if p == nil {
		return nil
	}
	c.addEditedCheckouts(name, p)
	for _, h := range p.LeftHarms {
		c.AddProblem(status.Harm, name, c.env.UI.OneLine(string(h.Key)+": "+h.Left), h.ShortAdvice())
	}
	all := []status.Finding{}
	for _, moved := range plan.CompareDrift(p, nil).Moved {
		applied, _ := c.snap.InForce(moved.Key)
		description := c.env.Host.Secrets.Redact(port.DescriptionOf(applied.Glyph))
		all = append(all, status.Finding{Name: string(moved.Key), Cause: c.env.UI.OneLine(moved.Found), Description: description})
	}
	return all
}

// addEditedCheckouts reports as drift each warning of a plan about local changes in a git checkout.
func (c *collector) addEditedCheckouts(scroll string, p *plan.Plan) {
	for _, w := range p.Warnings {
		if applied, _ := c.snap.InForce(scrolls.Key(w.Key)); applied.Key.Kind() == "git" && w.Argument == "version" {
			next := host.CommandText([]string{"git", "-C", applied.Resource, "status"})
			c.AddProblem(status.Drift, scroll, c.env.UI.OneLine(w.Key+": "+strings.TrimSuffix(w.Message, ".")), next)
		}
	}
}

// addFailedUnits lists each failed unit under its scroll, or else under the host.
func (c *collector) addFailedUnits(ctx context.Context, applied []*scrolls.Scroll) error {
	if !c.env.Host.Systemd() {
		return nil
	}
	units, err := checkcmd.FailedUnits(ctx, c.env, c.world, c.snap, applied)
	for _, unit := range units {
		list := &c.FailedUnits
		if i := slices.IndexFunc(c.Scrolls, func(s status.Scroll) bool { return s.Name == unit.Scroll }); i >= 0 {
			list = &c.Scrolls[i].FailedUnits
		}
		*list = append(*list, status.Finding{Name: unit.Name, Cause: unit.Cause})
	}
	return err
}

// addBreaks lists the checks that one of golem's runs has broken, and that still fail.
func (c *collector) addBreaks(ctx context.Context) error {
	if !c.snap.HasBreaks || c.Busy != nil {
		return nil
	}
	applied, err := apply.AppliedChecks(c.journal, c.snap, "")
	if err != nil {
		return err
	}
	ignored, policyErr := checkcmd.IgnoredChecks(c.env, applied)
	breaks, err := apply.StillBroken(ctx, c.journal, c.env.Host, c.snap, ignored)
	for _, b := range breaks {
		scroll := b.Name
		if !slices.ContainsFunc(c.Scrolls, func(row status.Scroll) bool { return row.Name == scroll }) {
			scroll = "" // an upgrade or a destroy broke it, or --name leaves its scroll out
		}
		c.AddProblem(status.Check, scroll, c.env.UI.OneLine(b.Text()), b.Hint)
	}
	return cmp.Or(err, policyErr)
}

func (c *collector) addUpgrades(ctx context.Context) (err error) {
	key, hasApt := upgrade.WaitingKey(c.world)
	if !hasApt {
		c.LacksApt = true
		if c.LastUpgrade != nil && c.LastUpgrade.Outcome == status.Refused { // golem 1.5.0 noted such a refusal
			c.LastUpgrade = nil
		}
		return nil
	}
	policies, policyErr := c.env.HostPolicies() // count the upgrades even if the policy is unreadable
	blocks, err := apply.UpgradeBlocks(c.journal, policies[""].Timeout)
	if err != nil {
		return err
	}
	if key != "" {
		key += fmt.Sprintf(" %x", sha256.Sum256(host.Encode(blocks)))
	}
	c.world.Timeout = host.QueryTimeout
	c.Upgrades, err = status.CachedUpgradeCount(c.env.JournalPath, key, func() (status.UpgradeCounts, error) {
		u, err := upgrade.CountWaiting(ctx, c.world, blocks)
		return status.UpgradeCounts{Waiting: u.All, Security: u.Security, SecurityKeptBack: u.SecurityKeptBack, KeptBack: u.KeptBack}, err
	})
	return errors.Join(err, policyErr)
}

// addPending lists the runs that still have to be undone or confirmed.
func (c *collector) addPending() error {
	pending, err := plan.ReadPending(c.snap.Pending)
	if err != nil {
		return err
	}
	addUndo := func(scroll, text, next string) {
		c.PendingUndo = true
		if !slices.ContainsFunc(c.Scrolls, func(row status.Scroll) bool { return row.Name == scroll }) {
			scroll = "" // report it under the host: upgrades and first runs are not in c.Scrolls
		}
		c.AddProblem(status.Undo, scroll, text, next)
	}
	switch dead := c.snap.Dead; {
	case c.Busy != nil:
	case dead != nil:
		addUndo(dead.Run.Lineage, "the last "+dead.Run.Command+" was interrupted, and is not cleaned up", "golem recover")
	case checkpoint.StoreOn(c.env.Host).HasPending():
		addUndo("", "a run was interrupted while it copied or moved data, and its services may be stopped", "golem recover")
	}
	pendingSteps := map[string]int{}
	for _, step := range c.snap.Owed {
		pendingSteps[step.Lineage]++
	}
	for _, name := range slices.Sorted(maps.Keys(pendingSteps)) {
		addUndo(name, plan.Count(pendingSteps[name], "step", "steps")+" of an earlier run could not be undone", "golem recover")
	}
	if pending == nil {
		return nil
	}
	isOverdue := c.Busy == nil && (pending.Boot != c.env.Host.BootID() || checks.Uptime(c.env.Host) > pending.Due)
	if pending.Worse || pending.Failed != "" || isOverdue {
		addUndo(pending.Lineage, pending.Sentence(), "golem recover --unconfirmed")
	} else {
		c.Pending = pending.JSON()
		c.AddProblem(status.Confirm, "", pending.Sentence(), "golem confirm")
	}
	return nil
}

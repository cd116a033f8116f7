package apply

import (
	"cmp"

	"golem/apply/revisions"
	"golem/plan"
	"golem/reconcilers/data/checkpoint"
	"golem/reconcilers/upgrade"
	"golem/scrolls"
)

// The checkpoints of upgrades belong to port.UpgradeLineage. Its revisions declare nothing, so each checkpoint names the
// version of its package instead, and the plan of `rollback --upgrade --data` finds the way to that version (docs/design/checkpoints.md).

// setVersions gives checkpoints the versions that their packages have before a plan, if that is an upgrade or its rollback.
func setVersions(p *plan.Plan, checkpoints ...*checkpoint.Checkpoint) {
	if upgrade := upgradeOf(p); upgrade != nil {
		for _, c := range checkpoints {
			c.Version = cmp.Or(upgrade.VersionBefore(c.Key), c.Version)
		}
	}
}

// upgradeTarget returns the target for a move of an upgrade's checkpoints. Only a recovery uses its scroll: any other run has
// one with the host's settings.
func upgradeTarget(m *checkpoint.Move) *revisions.Target {
	return &revisions.Target{Revision: m.Code, Scroll: upgrade.Scroll(upgrade.Wish{Back: true}, scrolls.BuiltinPolicy)}
}

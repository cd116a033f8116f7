package apt_test

import (
	"context"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/e2e/steady"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
)

// TestAKilledRemovalOrRollbackLosesNothing: golem dies at a change of a purge, or of its rollback. A rollback then gives the same
// keys, accounts and data.
func TestAKilledRemovalOrRollbackLosesNothing(t *testing.T) {
	t.Parallel()
	back := apply.Options{Lineage: "run", Back: &revisions.Back{To: 1}}
	for name, killed := range map[string]apply.Options{"removal": {Lineage: "run", Destroy: true}, "rollback": back} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for n := range steady.Steps(t, 1, 7) {
				h := applytest.AptHost(t, []*fake.Package{applytest.Pkg("app", "1.0", "depends lib").With(keeper...), applytest.Pkg("lib", "1.0").With(fake.GeneratesKey)})
				h.Watched = true
				h.InstallBase(t)
				h.MustApply(t, purged("app"))
				h.WriteFile(t, "/var/lib/app/rows", "1,2,3\n")
				used := h.Print(t)
				if killed.Back != nil {
					h.MustApply(t, nil)
				}
				at := killedIn(h, t, killed, n, "golem")
				if at == "" {
					return
				}
				if report, err := h.ApplyAs(context.Background(), back, nil); err != nil || report.Partial() {
					t.Fatalf("killed at %s: rollback: %v %+v", at, err, applytest.Failures(report))
				}
				if diff := applytest.Compare(used, h.Print(t)); diff != "" {
					t.Fatalf("killed at %d, %s: the host differs:\n%s", n, at, diff)
				}
				h.Remove()
			}
		})
	}
}

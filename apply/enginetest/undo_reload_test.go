package enginetest

import (
	"context"
	"testing"

	"golem/apply"
	"golem/apply/revisions"
	"golem/reconcilers/testkit/applytest"
	"golem/scrolls"
)

func TestAnUndoStartsTheServerThatItsReloadHasEnded(t *testing.T) {
	t.Parallel()
	for policy, adjust := range map[string]func(*scrolls.Policy){
		"the default": func(*scrolls.Policy) {},
		"one attempt": func(p *scrolls.Policy) { p.Retry.MaxAttempts = 1 },
		"no watch":    func(p *scrolls.Policy) { p.StaysUp = -1 },
	} {
		release := func(content string) *scrolls.Leaf {
			leaf := writer("site", "a", content, triggerOf("a", "reload_on"))
			adjust(&leaf.Policy)
			return leaf
		}
		runAs := func(h *readerHost, o apply.Options) {
			r, err := h.runAs(context.Background(), o)
			if err != nil {
				t.Fatal(err)
			}
			if r.Partial() {
				t.Errorf("with %s, the undo fails:\n%s", policy, applytest.ReportText(t, r))
			}
			applytest.Says(t, applytest.ReportText(t, r), "a.service ended", "1 restart and 1 reload")
		}
		for way, undo := range map[string]func(*readerHost){
			"a failed leaf": func(h *readerHost) { wantOutcomes(t, h.run(probing(release("new"), "fails")), "rolled_back") },
			"a rollback":    func(h *readerHost) { h.run(release("new")); runAs(h, apply.Options{Back: &revisions.Back{}}) },
			"a destroy":     func(h *readerHost) { h.run(release("new")); runAs(h, apply.Options{Destroy: true}) },
			"a removal": func(h *readerHost) {
				h.run(release("new"))
				runAs(h, apply.Options{Scroll: applytest.ScrollOf(spacer(0))})
			},
			"a recovery": func(h *readerHost) { h.killAfter("reload -- a.service", release("new")); h.recover() },
		} {
			h := newReaderHost(t, "")
			h.WriteFile(t, "/etc/a.d/site", "unreloadable")
			h.run(release("unreloadable"))
			undo(h)
			h.wantInEffect("after " + way + " with " + policy)
		}
	}
}

package host

import (
	"slices"
	"testing"

	"golem/e2e/internal/machine"
)

func TestTheHarnessSeesWhenARunAndItsPlanDisagree(t *testing.T) {
	t.Parallel()
	const output = `web
  · git:/srv/app    forget   it stays, since .env is not as the repository has it
  - file:/etc/a b   remove
  + apt:tool        install  version known during the run

Plan: 1 to remove.

web: started, 3 glyphs to apply
web: removed git:/srv/app
web: removed file:/etc/a b
web: stopped service:cron.service
`
	want := []string{`git:/srv/app: the plan says "forget", the run ["removed"]`, `service:cron.service: the plan lacks it, the run says ["stopped"]`}
	if got := machine.Disagreements(output); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	const events = `{"type":"leaf_ended"}
{"type":"report","changes":[{"leaf":"a","key":"git:/a","op":"remove","effect":"forget"},{"leaf":"b","key":"apt:b","op":"install"}],` +
		`"leaves":[{"leaf":"a","outcome":"settled","glyphs":[{"key":"git:/a","op":"remove","changed":true}]},{"leaf":"b","outcome":"skipped"}]}`
	want = []string{"only the plan has: remove git:/a, changed false", "only the run has: remove git:/a, changed true"}
	if got := machine.ReportDisagreements(events); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

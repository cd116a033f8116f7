package apply

import "testing"

func TestARebootBarsNothingIfTheHostFailsAlikeAfterTheRollback(t *testing.T) {
	r := Reboot{Failures: []string{"unit:a.service: it has failed", "unit:b.service: it has failed"}}
	for _, still := range []string{"unit:c.service: it has failed", "unit:a.service: it is inactive", "unit:b.service: it has failed"} {
		if r.barsNothing() {
			t.Errorf("no bar, though only %q still fail", r.StillFailing)
		}
		r.StillFailing = append(r.StillFailing, still)
	}
	if !r.barsNothing() {
		t.Error("a bar, though all checks still fail")
	}
}

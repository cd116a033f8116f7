package plan

import (
	"io"
	"testing"

	"golem/reconcilers/verify/effect"
)

func TestALongFixIsBrokenOnlyBetweenItsKeys(t *testing.T) {
	const fix = `reload_on = ["file:/etc/app/first.conf", "file:/etc/app/second.conf", "file:/etc/app/a b"]`
	for width, want := range map[int]string{120: fix, 80: `reload_on = [
        "file:/etc/app/first.conf",
        "file:/etc/app/second.conf",
        "file:/etc/app/a b",
      ]`} {
		got := NewPrinter(io.Discard, Style{Width: width}).NotInEffect([]effect.Finding{{Key: "k", Reason: "Add: " + fix, Fix: fix}})
		if got != "Not in effect\n  k  Add:\n      "+want+"\n" {
			t.Errorf("at %d columns:\n%s", width, got)
		}
	}
}

package enginetest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
)

func TestAFailureHasTheFirstErrorAndTheLastIfItDiffers(t *testing.T) {
	const first = "ALTER TABLE\n[%d] ERROR: duplicate key value"
	for later, differs := range map[string]bool{"BEGIN\n[%d] ERROR: column does not exist": true, first: false} {
		h := applytest.NewProgramHost(t)
		attempts, arrange := 0, h.Arrange
		h.Arrange = func(own *host.Host) {
			arrange(own)
			own.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
				if c.Argv[0] != "migrate" {
					return host.Output{}, nil
				}
				attempts++
				said := later
				if attempts == 1 {
					said = first
				}
				return host.Output{}, &host.CommandError{Argv: c.Argv, Code: 1, Message: fmt.Sprintf(said, attempts), Err: errors.New("exit status 1")}
			}
		}
		r, err := h.Apply(applytest.ScrollOf(applytest.LeafOf("a", applytest.Command("migrate", "run", "migrate", "undo", "true"))), "run")
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{applytest.ReportText(t, r), applytest.Failures(r)[0].Message} {
			text = strings.Join(strings.Fields(text), " ")
			applytest.Says(t, text, "[1] ERROR: duplicate key value")
			if strings.Contains(text, "at the last attempt") != differs || strings.Contains(text, "[5] ERROR") != differs {
				t.Errorf("the last error differs: %v, but the report is:\n%s", differs, text)
			}
		}
	}
}

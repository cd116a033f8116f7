package enginetest

import (
	"testing"

	"pgregory.net/rapid"

	"golem/apply"
	theHost "golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// A signal ends each run of the migration. The timer may only run it again once its command or its script has changed.
func TestLawAMigrationThatWasCutOffRunsAgainOnlyAfterACorrection(t *testing.T) {
	type situations struct{ changesTheData, changesTheCommand, changesADeclaredScript, changesAScriptInItsDir bool }
	applytest.TryLawIn(t, 6, func(t *rapid.T, met *situations) {
		h, runs := applytest.NewTempHost(t), 0
		defer h.Remove()
		h.Arrange = func(opened *theHost.Host) {
			laws.Programs(opened, func(c theHost.Command) (fake.Answer, bool, error) {
				if c.Changes {
					runs++
				}
				return fake.Answer{Code: 137}, c.Changes, nil
			})
		}
		isDeclared, isRelative := rapid.Bool().Draw(t, "the scroll declares the script"), rapid.Bool().Draw(t, "the path is relative")
		script := map[bool]string{true: "up.sql", false: "/app/up.sql"}[isRelative]
		parts := map[string]string{"data": "1", "command": "1", "script": "1"}
		runTimer := func() {
			h.WriteFile(t, "/app/rows.db", parts["data"])
			glyphs := []*scrolls.Glyph{
				applytest.Command("up", "run", "migrate /app/rows.db "+script+" -v"+parts["command"], "dir", "/app", "retry", false),
			}
			if isDeclared {
				glyphs = append([]*scrolls.Glyph{applytest.FileGlyph("/app/up.sql", parts["script"])}, glyphs...)
			} else {
				h.WriteFile(t, "/app/up.sql", parts["script"])
			}
			if _, err := h.ApplyAs(t.Context(), apply.Options{Scroll: applytest.Once(glyphs...), Lineage: "run", Unattended: true}, nil); err != nil {
				t.Fatal(err)
			}
		}
		runTimer()
		changed := rapid.SampledFrom([]string{"script", "data", "command"}).Draw(t, "changed")
		parts[changed] = "2"
		runTimer()
		if want := map[bool]int{true: 1, false: 2}[changed == "data"]; runs != want {
			t.Fatalf("after a change of the %s, the migration has run %d times, want %d", changed, runs, want)
		}
		*met = situations{changed == "data", changed == "command", changed == "script" && isDeclared, changed == "script" && !isDeclared && isRelative}
	})
}

package commands

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"golem/commands/ui"
)

// helpOf is what a command's --help says.
func helpOf(t *testing.T, name, only string) string {
	t.Helper()
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	a := &app{ui: &ui.UI{Stdout: out, Stderr: out}}
	if err := a.newRoot(only).Run(context.Background(), []string{"golem", name, "--help"}); err != nil {
		t.Fatal(err)
	}
	said, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(said)
}

func TestEachCommandCanBeBuiltWithoutTheOthers(t *testing.T) {
	all := (&app{}).buildCommands("")
	if len(all) < 25 {
		t.Errorf("only %d commands", len(all))
	}
	for _, c := range all {
		alone := (&app{}).buildCommands(c.Name)
		if len(alone) != 1 || alone[0].Name != c.Name {
			t.Errorf("%s is not made alone", c.Name)
		}
		if alone, among := helpOf(t, c.Name, c.Name), helpOf(t, c.Name, ""); alone != among {
			t.Errorf("%s says alone:\n%s\namong the others:\n%s", c.Name, alone, among)
		}
	}
}

package cli

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
)

func TestAShellLineForAnotherInterpreterGetsAWarning(t *testing.T) {
	t.Parallel()
	for first, want := range map[string]string{
		"#!/bin/bash": `write run = ["bash", "-ec", TEXT]`, "#!/usr/bin/env python3": "Put the program into a file", "#!/bin/sh": "", "# bash": "",
	} {
		b := harness.NewBox(t)
		b.Write("main.hcl", fmt.Sprintf("name = \"a\"\ncommand \"a\" { run = %q }\n", first+"\ntrue\n"))
		said := harness.Call{}.Must(t, 0, "validate", b.Dir+"/main.hcl").Stderr
		if harness.Says(t, said, want); want == "" && said != "" {
			t.Errorf("%s gets a false warning:\n%s", first, said)
		}
	}
}

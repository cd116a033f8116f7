package cli

import (
	"fmt"
	"testing"

	"golem/e2e/internal/harness"
)

func TestOnlyAListThatGivesShAnotherProgramsTextGetsAWarning(t *testing.T) {
	t.Parallel()
	for run, want := range map[string]string{
		`"#!/bin/bash\ntrue\n"`: "", `["sh", "-c", "#!/bin/sh\ntrue\n"]`: "", `["sh", "-c", "# bash\ntrue\n"]`: "",
		`["sh", "-c", "#!/usr/bin/env python3\ntrue\n"]`: "Write the text itself",
	} {
		b := harness.NewBox(t)
		b.Write("main.hcl", fmt.Sprintf("name = \"a\"\ncommand \"a\" { run = %s }\n", run))
		said := harness.Call{}.Must(t, 0, "validate", b.Dir+"/main.hcl").Stderr
		if harness.Says(t, said, want); want == "" && said != "" {
			t.Errorf("%s gets a false warning:\n%s", run, said)
		}
	}
}

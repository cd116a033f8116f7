package uses

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// installed is when the package "tool" came to a tree.
var installed = time.Now().Add(-time.Hour)

func (t tree) usesOfTool(files ...string) string {
	t.write("/usr/bin/tool", "")
	t.w.Forget()
	return Text(OfPackages(t.w, map[string][]string{"tool": files}, Going{Since: installed.UnixNano()})["tool"])
}

func (t tree) backdate(files ...string) {
	for _, at := range files {
		t.check(os.Chtimes(t.w.Host.Root+at, installed, installed.Add(-time.Hour)))
	}
}

func TestAProgramIsInUseIfTheScriptOfAUnitOrCronJobCallsIt(t *testing.T) {
	tr := newTree(t)
	tr.write("/etc/cron.d/job", "@daily root /opt/job\n")
	tr.write("/opt/library", "tool\n")
	tr.write("/usr/bin/packaged", "#!/bin/sh\ntool\n")
	for script, want := range map[string]bool{
		"/usr/bin/tool r.py": true, "if ! tool; then exit; fi": true, "x=$(tool)": true, "x=`tool a`": true, "case $1 in\nall) tool;;\nesac": true,
		". /opt/library": true, "cd /opt\nbash -e library": true, "/opt/job\ntool": true,
		"X=tool\n$X a": true, "X=tool\necho $X": false, "# tool": false, "echo tool # ; tool": false, "cat /opt/library": false, "packaged": false,
	} {
		tr.write("/opt/job", "#!/usr/bin/env bash\n"+script+"\n")
		if got := tr.usesOfTool("/usr/bin/tool"); (got != "") != want {
			t.Errorf("%q: the uses are %q", script, got)
		}
	}
}

func TestAJobAndScriptThatBothPredateAPackageDoNotCountAsUsingIt(t *testing.T) {
	for job, text := range map[string]string{
		"/etc/cron.d/job": "@daily root /opt/job\n", "/etc/cron.daily/job": "#!/bin/sh\n/opt/job\n", ownUnitDir + "/job.service": "ExecStart=/opt/job\n",
	} {
		for _, old := range [][]string{{job}, {"/opt/job"}, {job, "/opt/job"}} {
			tr := newTree(t)
			tr.write(job, text)
			tr.write("/opt/job", "#!/bin/sh\ntool\n")
			tr.backdate(old...)
			if got := tr.usesOfTool("/usr/bin/tool"); strings.HasSuffix(got, "runs /usr/bin/tool in /opt/job") != (len(old) == 1) {
				t.Errorf("%s, with an old %s: the uses are %q", job, old, got)
			}
		}
	}
}

func TestTheSearchForUsesLimitsHowManyScriptsAndBytesItReads(t *testing.T) {
	tr := newTree(t)
	tr.write("/etc/cron.d/chain", "@daily root /opt/0\n")
	for i := range maxScripts {
		tr.write(fmt.Sprint("/opt/", i), fmt.Sprintf("#!/bin/sh\n/opt/0\n/opt/%d\n", i+1))
	}
	tr.write(fmt.Sprint("/opt/", maxScripts), "#!/bin/sh\ntool\n")
	tr.write("/etc/cron.d/huge", "@daily root /opt/huge\n")
	tr.write("/opt/huge", "#!/bin/sh\ntool\n"+strings.Repeat("# filler\n", maxScriptSize/8))
	tr.check(os.Truncate(tr.w.Host.Root+"/opt/huge", 8<<30))
	if got, want := tr.usesOfTool("/usr/bin/tool"), "/etc/cron.d/huge runs /usr/bin/tool in /opt/huge"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPackageWithAProgramIsInUseIfAFileWasAddedToItsDropInDirectory(t *testing.T) {
	for _, added := range []string{"/etc/tool.d/app", "/etc/rules.d/app", "/etc/tool/conf.d/app"} {
		tr, files := newTree(t), []string{"/usr/bin/tool", "/etc/rules.conf", "/etc/tool/conf.d"}
		tr.write(added, "")
		if got := tr.usesOfTool(files...); got != added+" configures it" {
			t.Errorf("%s: the uses are %q", added, got)
		}
		if got := tr.usesOfTool(files[1:]...); got != "" {
			t.Errorf("a package without a program is used: %s", got)
		}
		tr.backdate(added)
		if got := tr.usesOfTool(files...); got != "" {
			t.Errorf("an old file is a use: %s", got)
		}
		tr.write("/var/lib/dpkg/info/later.list", added+"\n")
		tr.write("/var/lib/dpkg/info/later.conffiles", added+"\n")
		if tr.usesOfTool(files...) == "" {
			t.Errorf("%s of a later package is no use", added)
		}
	}
}

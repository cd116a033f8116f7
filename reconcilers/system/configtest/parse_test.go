package configtest

import (
	"os"
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestAParserNamesTheLineAndQuotesOnlyAPublicFile(t *testing.T) {
	const file = "/etc/pam.d/my app"
	root := rootWith(t, file, "# comment\nauth \\\n required pam_unix.so\naccount requird pam_access.so\n")
	h := &host.Host{Root: string(root)}
	for mode, want := range map[os.FileMode]string{0o644: `:4: unknown control "requird"; `, 0o600: ":4: unknown control; "} {
		if err := os.Chmod(root.Path(file), mode); err != nil {
			t.Fatal(err)
		}
		if fault, err := Installed(h)[0].Run(t.Context(), h); err != nil || !strings.Contains(fault, want) {
			t.Errorf("with mode %o: %q, %v; want %q", mode, fault, err, want)
		}
	}
}

func TestFilesThatNoProgramReadsAreNotParsed(t *testing.T) {
	for _, file := range []string{"/etc/pam.d/README", "/etc/pam.d/sshd.dpkg-old", "/etc/cron.d/without-cron"} {
		if tests := Installed(&host.Host{Root: string(rootWith(t, file, "text\n"))}); len(tests) > 0 {
			t.Errorf("%s has the test %s", file, tests[0].ID())
		}
	}
}

func TestAJobOfASystemCrontabNeedsAUserAndACommand(t *testing.T) {
	h := &host.Host{Root: string(rootWith(t, "/etc/passwd", "root:x:0:0::/:\n"))}
	for job, want := range map[string]string{
		"@daily\troot\ttrue": "", "1 2 * * * root true": "", "PATH = /bin": "",
		"1 2 * * * /bin/job": "unknown user", "1 2 * * * 0 true": "unknown user", "1 2 * * *": "unknown user",
		"@daily root": "no command", "1 2 * * root true": "bad day of the week", "0 1 2 * * * root true": "more than five",
	} {
		fault, err := crontabParser(true)(t.Context(), h, job+"\n")
		if err != nil || (fault.problem == "") != (want == "") || !strings.Contains(fault.problem, want) {
			t.Errorf("%s: %+v, %v; want %q", job, fault, err, want)
		}
	}
}

package modules

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// pruneReleases runs the function prune while a job works in the oldest of three releases. Its readlink stops at the first
// operand that fails, as that of Rust's coreutils 0.12 does.
const pruneReleases = `
readlink() { for link; do command readlink "$link" || return; done; }
mkdir -p releases/{in-use,unused,newest} venvs; ln -s releases/newest current; echo newest >history; id=newest
cd releases/in-use; sleep 60 >/dev/null 2>&1 & trap "kill $!" EXIT; cd ../..
prune 1
ls releases`

func TestAReleaseThatIsInUseStaysWithRustsReadlink(t *testing.T) {
	script, err := os.ReadFile("python-app/release.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", "-ec", string(regexp.MustCompile(`(?ms)^prune\(\) \{.*?^\}`).Find(script))+pruneReleases)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != "in-use\nnewest\n" {
		t.Errorf("these releases are left (%v):\n%s", err, out)
	}
}

package steady

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// A Job is a run of the tests other than make test.
type Job string

// The jobs. All after Search are parts of make release-test.
const (
	Soak   Job = "soak"
	Search Job = "search"

	Qemu         Job = "qemu"         // a virtual machine with a kernel of its own
	SELinux      Job = "selinux"      // such a machine with SELinux enforcing
	Packages     Job = "packages"     // a hundred of Debian's packages
	Servers      Job = "servers"      // mistakes on thirty of Debian's servers
	Examples     Job = "examples"     // the examples mail, dns and monitoring, with real clients
	Chores       Job = "chores"       // twenty chores of the base system, and their undo
	Sandbox      Job = "sandbox"      // golem test with every module and example, and with twenty mistakes
	Programs     Job = "programs"     // golem's Debian package, and other people's programs around golem
	Compose      Job = "compose"      // the stories of compose, with conda-forge's newest version
	Site         Job = "site"         // the manual as web pages, in a browser
	Upgrades     Job = "upgrades"     // released golems, built from git's history
	Debian12To13 Job = "debian12to13" // hosts that are upgraded to the next release
	Failures     Job = "failures"     // every module and twenty servers after a failed run and after a destroy
	Large        Job = "large"        // gigabytes, thousands of runs and swap space, on an idle machine
)

// hosts is make test-hosts, which every other job implies. It leaves out the tests that passed make test without a skip.
// So tests cannot ask whether it runs: they can only skip, through Slow.
const hosts Job = "test-hosts"

var releaseParts = []Job{Qemu, SELinux, Packages, Servers, Examples, Chores, Sandbox, Programs, Compose, Site, Upgrades, Debian12To13, Failures, Large}

// running has the jobs that the environment asks for.
var running = must(jobsIn(os.Getenv))

func jobsIn(getenv func(string) string) (map[Job]bool, error) {
	jobs := map[Job]bool{Soak: getenv("GOLEM_SOAK") != "", Search: getenv("GOLEM_SEARCH") != ""}
	for part := range strings.FieldsSeq(getenv("GOLEM_RELEASE")) {
		if !slices.Contains(releaseParts, Job(part)) {
			return nil, fmt.Errorf("read GOLEM_RELEASE: %q is none of %v", part, releaseParts)
		}
		jobs[Job(part)] = true
	}
	asksForHosts := getenv("GOLEM_HOSTS") != "" || getenv("GOLEM_SUITE") != ""
	jobs[hosts] = asksForHosts || slices.Contains(slices.Collect(maps.Values(jobs)), true)
	return jobs, nil
}

// must stops the tests if the environment is wrong, since they would pass without the cases that were asked for.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// PackageTrees reports whether the hosts' apt archive has the hundred packages of make release-test PARTS=packages.
// Unlike Packages.Runs, using PackageTrees does not put a test into that job.
var PackageTrees = Packages.Runs()

// Runs reports whether this run of the tests is the job.
func (j Job) Runs() bool { return running[j] }

// Only skips a test unless the job runs, and says why and what runs it.
func (j Job) Only(t testing.TB, why string) {
	t.Helper()
	if !j.Runs() {
		t.Skipf("%s: %s runs it", why, j.command())
	}
}

func (j Job) command() string {
	if slices.Contains(releaseParts, j) {
		return "make release-test PARTS=" + string(j)
	}
	return "make " + string(j)
}

// Pick returns long if the job runs, and usual otherwise.
func Pick[T any](j Job, usual, long T) T {
	if j.Runs() {
		return long
	}
	return usual
}

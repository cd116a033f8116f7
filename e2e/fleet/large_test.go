package fleet

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golem/e2e/steady"
)

func TestARolloutToTwoHundredHostsStaysUnder64MiB(t *testing.T) {
	steady.Slow(t, "it starts golem 600 times")
	t.Parallel()
	var hosts []string
	inventory := "group \"web\" {\n  before = [\"true\"]\n  after  = [\"true\"]\n}\n"
	for i := range 200 {
		hosts = append(hosts, fmt.Sprint("web", i))
		inventory += fmt.Sprintf("host %q { groups = [\"web\"] }\n", hosts[i])
	}
	o := newOffice(t, hosts...)
	scroll, _ := tenFiles()
	o.files("main.hcl", scroll, "golem.hosts.hcl", inventory)
	var output bytes.Buffer
	cmd := o.on("@all", "apply", "--auto-approve")
	cmd.Stdout, cmd.Stderr = &output, &output
	o.Must(cmd.Start())
	held := peakMiB(cmd.Process.Pid)
	if err := cmd.Wait(); err != nil || !strings.Contains(output.String(), "All done: 200 hosts.") {
		t.Fatalf("%v\n%s", err, &output)
	}
	t.Logf("golem held %d MiB", held)
	if held == 0 || held >= 64 {
		t.Error("that is not between 0 and 64 MiB")
	}
}

// peakMiB follows a process until it ends, and returns the most memory that it held. harness.MaxRSS would count the test's own.
func peakMiB(pid int) (mib int) {
	for ; ; time.Sleep(10 * time.Millisecond) {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, peak, _ := strings.Cut(string(status), "VmHWM:") // a process that has ended has no such line
		var kib int
		if _, scanErr := fmt.Sscan(peak, &kib); err != nil || scanErr != nil {
			return mib
		}
		mib = kib >> 10
	}
}

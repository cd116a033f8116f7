package power

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
	"golem/e2e/internal/samples"
	"golem/e2e/steady"
)

// TestACutAtAnyStepLosesNothing boots from each state that the disks have during an apply and a destroy. The journal must be
// whole, every other time an apply must give the applied host, and destroy must give the original one.
func TestACutAtAnyStepLosesNothing(t *testing.T) {
	t.Parallel()
	tree := sampleTree(t)
	all := samples.All(t)
	for _, i := range steady.First(t, len(all), 1) { // a shard has a sample with all its cuts, since their number differs from run to run
		s := all[i]
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			m := bootOnDisks(t, tree)
			samples.StartFor(m.Machine, s)
			m.Declare(samples.Scroll(1, s))
			m.Apply(s.CommandLine()...) // a past, with a journal and the caches of programs
			m.Destroy(s.CommandLine()...)
			found := m.lastingPrint()
			m.syncDisks()
			cuts := m.cutsDuring(s.CommandLine(machine.ApplySite...))
			applied := map[string]string{}
			for _, name := range slices.Concat(s.Files, s.Edits) {
				applied[name] = m.Read(name)
			}
			cuts = append(cuts, m.cutsDuring(s.CommandLine(machine.DestroySite...))...)
			m.Cut()
			for _, i := range steady.Outer(t, len(cuts), 4) {
				c := cuts[i]
				t.Run(c.name, func(t *testing.T) {
					m := bootOnDisks(t, tree, c.images...)
					samples.StartFor(m.Machine, s)
					m.Golem(0, s.CommandLine("recover")...)
					m.Golem(0, s.CommandLine("state", "check")...)
					if i%2 == 0 {
						m.Apply(s.CommandLine()...)
						for name, want := range applied {
							if got := m.Read(name); got != want {
								t.Errorf("after apply, %s has %q, want %q", name, got, want)
							}
						}
					}
					m.Destroy(s.CommandLine()...)
					if diff := harness.Difference(found, m.lastingPrint()); diff != "" {
						t.Errorf("after destroy, the host is not as it was:\n%s", diff)
					}
				})
			}
		})
	}
}

// lastingPrint is the part of the fingerprint that outlives a boot.
func (m diskMachine) lastingPrint() []string {
	m.T.Helper()
	lines := slices.Concat(m.Pods(), m.Projects(), m.Catalogs(), m.Packages(), m.Paths())
	for i, line := range lines {
		if strings.HasPrefix(line, `"/var/lib/dpkg/info/sample.list"`) { // dpkg rewrites it at each removal
			lines[i] = machine.Timed.ReplaceAllString(line, "")
		}
	}
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, `"/run/`) })
}

// A powerCut is the disks at one moment of a run.
type powerCut struct {
	name   string
	images []*os.File
}

// cutsDuring runs golem, and returns a cut for each state of the disks between its calls.
func (m diskMachine) cutsDuring(args []string) (cuts []powerCut) {
	m.T.Helper()
	seen := sectorsWritten(m.disks)
	traceGolem(m.Machine, args, func(call uint64) {
		switch call {
		case unix.SYS_RENAMEAT2, unix.SYS_UNLINKAT, unix.SYS_MKDIRAT, unix.SYS_SYMLINKAT, unix.SYS_WAITID:
			m.Check(m.disks[0].root.Sync()) // as on a busy host: names reach the disk without their bytes
		case unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS:
		default:
			return
		}
		if now := sectorsWritten(m.disks); now != seen {
			seen, cuts = now, append(cuts, powerCut{fmt.Sprint(args[0], " ", len(cuts)+1), cutImages(m.T, m.disks)})
		}
	})
	if len(cuts) < 3 { // the intent, the change, the end
		m.T.Fatalf("golem %s has only %d cuts", args[0], len(cuts))
	}
	return cuts
}

// traceGolem runs golem to a successful end. It holds each thread after each system call while it calls after. The programs that
// golem starts run freely.
func traceGolem(m *machine.Machine, args []string, after func(call uint64)) {
	m.T.Helper()
	m.TraceUntil(args, func(call uint64) bool { after(call); return false })
}

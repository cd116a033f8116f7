package enginetest

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/host"
	"golem/reconcilers/system/apparmor"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

const (
	profileFile  = apparmor.Dir + "/usr.sbin.nginx"
	profileText  = "# profile other {\nprofile nginx /usr/sbin/nginx flags=(attach_disconnected) {\n  /{usr,etc}/** r,\n}\n"
	kernelList   = apparmor.KernelDir + "/profiles"
	nginxLoaded  = "nginx (enforce)\n"
	othersLoaded = "other (enforce)\n"
)

// A kernelHost has a kernel with a log and with AppArmor. Its program `probe` fails while nginx is confined, unless probe is set.
type kernelHost struct {
	*applytest.TempHost
	t     *testing.T
	probe func() fake.Answer
}

func newKernelHost(t *testing.T) *kernelHost {
	h := &kernelHost{t: t, TempHost: applytest.HostWith(t, map[string]string{
		kernelList: othersLoaded, apparmor.Dir + "/README": "", "/dev/kmsg": "3,1,1,-;Out of memory: Killed process 7 (old) total-vm:1kB\n", "/proc/vmstat": "oom_kill 1\n",
	})}
	h.Arrange = func(opened *host.Host) {
		laws.Programs(opened, func(c host.Command) (fake.Answer, bool, error) {
			switch {
			case c.Argv[0] == "apparmor_parser" || c.Argv[len(c.Argv)-1] == "load":
				if _, err := os.Stat(h.RootDir + profileFile); err == nil {
					h.WriteFile(t, kernelList, othersLoaded+nginxLoaded)
				}
			case c.Argv[len(c.Argv)-1] != "probe":
				return fake.Answer{}, false, nil
			case h.probe != nil:
				return h.probe(), true, nil
			case h.ReadFile(t, kernelList) != othersLoaded:
				h.log(`audit: type=1400 apparmor="DENIED" operation="open" profile="nginx" name="/srv/www/index.html" pid=9 comm="nginx" denied_mask="r"`)
				return fake.Answer{Err: "403", Code: 1}, true, nil
			}
			return fake.Answer{}, true, nil
		})
	}
	return h
}

func (h *kernelHost) log(messages ...string) {
	text := h.ReadFile(h.t, "/dev/kmsg")
	for _, message := range messages {
		text += "4,2,2,-;" + message + "\n"
	}
	h.WriteFile(h.t, "/dev/kmsg", text)
}

// fault lets the kernel unload a profile.
func (h *kernelHost) fault(op, name string) error {
	if op == "unload profile" {
		h.WriteFile(h.t, kernelList, strings.ReplaceAll(h.ReadFile(h.t, kernelList), name+" (enforce)\n", ""))
	}
	return nil
}

func (h *kernelHost) apply(glyphs ...*scrolls.Glyph) (report *apply.Report, said string) {
	h.t.Helper()
	report, err := h.ApplyWith(withChecks(glyphs...), "run", h.fault)
	if err != nil {
		h.t.Fatal(err)
	}
	return report, strings.Join(strings.Fields(applytest.PlanText(h.t, report.Plan)+applytest.ReportText(h.t, report)), " ")
}

func withChecks(glyphs ...*scrolls.Glyph) *scrolls.Scroll {
	scroll := applytest.Once(glyphs...)
	scroll.Leaves[0].Checks = []*scrolls.Glyph{applytest.CommandCheck(applytest.OwnProgram(), "probe")}
	return scroll
}

func loadedProfile() []*scrolls.Glyph {
	return []*scrolls.Glyph{
		applytest.FileGlyph(profileFile, profileText),
		applytest.Command("load", "run", applytest.OwnProgram()+" load", "triggered_by", "file:"+profileFile),
	}
}

func TestAProfileIsUnloadedWithTheRollbackOfItsFile(t *testing.T) {
	h := newKernelHost(t)
	_, said := h.apply(loadedProfile()...)
	applytest.Says(t, said, "golem unloaded the AppArmor profile nginx", `kernel: apparmor="DENIED" operation="open" profile="nginx" name="/srv/www/index.html"`)
	h.Content(t, kernelList, othersLoaded)
	h.Content(t, apparmor.KernelDir+"/.remove", "nginx")
}

func TestAProfileIsUnloadedWithItsFileAndComesBackWithIt(t *testing.T) {
	h := newKernelHost(t)
	other := applytest.FileGlyph("/etc/other", "x")
	h.probe = func() fake.Answer { return fake.Answer{} }
	h.apply(applytest.FileGlyph(profileFile, profileText))
	h.WriteFile(t, kernelList, othersLoaded+nginxLoaded)

	h.probe = func() fake.Answer { return fake.Answer{Code: 1} }
	if _, said := h.apply(other); strings.Contains(said, "golem unloaded") {
		t.Errorf("the profile is loaded again, but the report says:\n%s", said)
	}
	h.Content(t, apparmor.KernelDir+"/.remove", "nginx")
	h.Content(t, kernelList, othersLoaded+nginxLoaded)

	h.probe = func() fake.Answer { return fake.Answer{} }
	h.apply(applytest.FileGlyph(apparmor.Dir+"/renamed", profileText))
	h.Content(t, kernelList, othersLoaded+nginxLoaded)

	_, said := h.apply(other)
	applytest.Says(t, said, "its AppArmor profile is unloaded", "golem unloaded the AppArmor profile nginx")
	h.Content(t, kernelList, othersLoaded)
}

func TestAProfileThatTheKernelKeepsIsNamedWithItsCommand(t *testing.T) {
	h := newKernelHost(t)
	report, err := h.ApplyWith(withChecks(loadedProfile()...), "run", func(op, _ string) error {
		if op == "unload profile" {
			return errors.New("operation not permitted")
		}
		return nil
	})
	applytest.Says(t, fmt.Sprint(err, report.Notes), "profile nginx stays loaded", "apparmor_parser -R")
	h.Content(t, profileFile, "")
}

func TestAKernelWithoutAppArmorStopsNothing(t *testing.T) {
	h := newKernelHost(t)
	h.probe = func() fake.Answer { return fake.Answer{} }
	if err := os.RemoveAll(h.RootDir + "/sys"); err != nil {
		t.Fatal(err)
	}
	for _, g := range []*scrolls.Glyph{applytest.FileGlyph(profileFile, profileText), applytest.FileGlyph("/etc/other", "x")} {
		if report, said := h.apply(g); report.Partial() || strings.Contains(said, "AppArmor") {
			t.Errorf("the run minds AppArmor:\n%s", said)
		}
	}
}

func TestTheReportNamesEachProcessThatTheKernelKilledForMemory(t *testing.T) {
	h := newKernelHost(t)
	h.probe = func() fake.Answer {
		h.log("oom-kill:constraint=CONSTRAINT_NONE,nodemask=(null),global_oom,task_memcg=/system.slice/worker.service,task=python3,pid=812,uid=0",
			"Out of memory: Killed process 812 (python3) total-vm:220000kB, anon-rss:204800kB",
			"Memory cgroup out of memory: Killed process 90 (node) total-vm:1kB")
		h.WriteFile(t, "/proc/vmstat", "oom_kill 4\n")
		return fake.Answer{}
	}
	report, said := h.apply(applytest.FileGlyph("/etc/other", "x"))
	applytest.Says(t, said, "killed python3 (process 812 of worker.service): the host was out of memory", "killed node (process 90): it reached its memory limit",
		"could not read the names of 1", `swap "/swapfile"`)
	if report.Partial() || strings.Contains(said, "(old)") {
		t.Errorf("the run fails, or names a kill from before it:\n%s", said)
	}
}

func TestADenialsNameInHexIsReadableAndMasked(t *testing.T) {
	const secret = "open sesame 77"
	h := newKernelHost(t)
	h.probe = func() fake.Answer {
		h.log(fmt.Sprintf(`apparmor="DENIED" operation="open" profile="nginx" name=%X pid=9 denied_mask="r"`, "/srv/my site/"+secret+"/\x1b[2J"))
		return fake.Answer{Code: 1}
	}
	file := applytest.FileGlyph("/etc/token", secret)
	file.Secret = []string{"content"}
	_, said := h.apply(file)
	applytest.Says(t, said, `name="/srv/my site/`)
	if strings.Contains(said, "sesame") || strings.Contains(said, "\x1b[2J") {
		t.Errorf("the report has the secret or a control character:\n%s", said)
	}
}

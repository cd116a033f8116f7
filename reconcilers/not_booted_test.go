package reconcilers_test

import (
	"os"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/testkit/laws"
	"golem/scrolls"
)

// An image is a host with a simulated kernel, which is the builder's until isBooted is set.
type image struct {
	*applytest.TempHost
	t        *testing.T
	isBooted bool
}

func newImage(t *testing.T, fstab string) *image {
	i := &image{t: t, TempHost: applytest.HostWith(t, map[string]string{
		"/etc/fstab": fstab, "/srv/data/.keep": "", fake.Swaps: fake.SwapsHead, fake.MountInfo: "1 0 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n",
		"/proc/modules": "", "/proc/sys/vm/swappiness": "33\n",
	})}
	i.Arrange = func(h *host.Host) {
		laws.Programs(h, func(c host.Command) (fake.Answer, bool, error) {
			a, found := fake.Kernel{Root: i.RootDir}.Run(c.Argv...)
			return a, found, nil
		})
		h.IsChroot = !i.isBooted
	}
	return i
}

// declare applies glyphs, and returns the plan's text.
func (i *image) declare(glyphs ...*scrolls.Glyph) string {
	return applytest.PlanText(i.t, i.MustApply(i.t, applytest.ScrollOf(applytest.LeafOf("all", glyphs...))).Plan)
}

// boot runs the command by which a boot would follow the image's files.
func (i *image) boot(argv ...string) {
	i.isBooted = true
	if a, _ := (fake.Kernel{Root: i.RootDir}).Run(argv...); a.Code != 0 {
		i.t.Fatal(a.Err)
	}
}

func TestAnUndoAfterTheBootEndsOnlyTheMountsAndSwapOfGolemsOwnLines(t *testing.T) {
	mount := scrolls.Attrs{"target": "/srv/data", "source": "tmpfs", "type": "tmpfs"}
	for name, c := range map[string]struct {
		line, glyph *scrolls.Glyph
		ownLine     string
		boot        []string
		table       string
	}{
		"mount": {
			applytest.Glyph("fstab", mount), applytest.Glyph("mount", mount), "tmpfs /srv/data tmpfs nodev 0 0\n",
			[]string{"mount", "-t", "tmpfs", "-o", "defaults", "--", "tmpfs", "/srv/data"},
			fake.MountInfo,
		},
		"swap": {
			applytest.Glyph("fstab", scrolls.Attrs{"target": "/srv/swap", "type": "swap"}), applytest.Glyph("swap", scrolls.Attrs{"path": "/srv/swap"}),
			"/srv/swap none swap defaults 0 0\n",
			[]string{"swapon", "/srv/swap"},
			fake.Swaps,
		},
	} {
		for _, fstab := range []string{"", c.ownLine} {
			i := newImage(t, fstab)
			i.WriteFile(t, "/srv/swap", strings.Repeat("\x00", 1<<20))
			if err := fake.Sign(i.RootDir + "/srv/swap"); err != nil {
				t.Fatal(err)
			}
			i.declare(c.line, c.glyph)
			if strings.Contains(i.ReadFile(t, c.table), "/srv/") {
				t.Fatalf("%s: the builder's kernel has it", name)
			}
			i.boot(c.boot...)
			i.declare(c.line, c.glyph)
			plan := i.declare()
			if stays := strings.Contains(i.ReadFile(t, c.table), "/srv/"); stays != (fstab != "") {
				t.Errorf("%s with the original line %q: stays is %v\n%s", name, fstab, stays, plan)
			}
			if _, err := os.Stat(i.RootDir + "/srv/swap"); err != nil {
				t.Errorf("%s: the image's own file is gone: %v", name, err)
			}
		}
	}
}

func TestAnUndoAfterTheBootNeverSetsTheBuildersValue(t *testing.T) {
	const parameter = "/proc/sys/vm/swappiness"
	swappiness := applytest.Glyph("sysctl", scrolls.Attrs{"name": "vm.swappiness", "value": "10"})
	for name, c := range map[string]struct{ otherFile, atBoot, want, says string }{
		"another file has a value":      {"vm.swappiness = 5\n", "10\n", "5\n", "10 → 5"},
		"the boot ignores golem's file": {"", "60\n", "60\n", "10 → 60"},
		"nothing tells the default":     {"", "10\n", "10\n", "the kernel keeps the value until the next boot"},
	} {
		t.Run(name, func(t *testing.T) {
			i := newImage(t, "")
			i.WriteFile(t, "/etc/sysctl.d/50-other.conf", c.otherFile)
			i.declare(swappiness)
			i.Content(t, parameter, "33\n")
			i.isBooted = true
			i.WriteFile(t, parameter, c.atBoot)
			i.declare(swappiness)
			i.Content(t, parameter, "10\n")
			applytest.Says(t, i.declare(), c.says)
			i.Content(t, parameter, c.want)
		})
	}
}

func TestAModuleThatTheBootLoadedStaysUntilTheNextBoot(t *testing.T) {
	i := newImage(t, "")
	i.declare(applytest.Glyph("kernel_module", scrolls.Attrs{"name": "br_netfilter"}))
	if loaded := i.ReadFile(t, "/proc/modules"); loaded != "" {
		t.Errorf("the builder has loaded %s", loaded)
	}
	i.boot("modprobe", "br_netfilter")
	applytest.Says(t, i.declare(), "it stays loaded until then")
}

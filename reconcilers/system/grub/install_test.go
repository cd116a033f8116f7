package grub_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"golem/apply"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
)

const (
	answersFile = "/var/cache/debconf/config.dat"
	biosImage   = "/boot/grub/i386-pc/core.img"
	installOn   = "grub-install --target=i386-pc --force --no-floppy "
)

func answer(question, value string) string {
	return fmt.Sprintf("Name: %[1]s\nTemplate: %[1]s\nValue: %s\nOwners: grub-pc\nFlags: seen\n\n", question, value)
}

func disk(filling string) string { return strings.Repeat(filling, 1024) }

// loaderHost has version 1 of a boot loader and of a library, and version 2 of both in its archive. more is for the new boot loader.
func loaderHost(t *testing.T, name, target string, more ...string) *grubHost {
	t.Parallel()
	release := func(version string, more ...string) []*fake.Package {
		loader := shipping(applytest.Pkg(name, version, more...), "/usr/sbin/grub-install")
		loader.Postinst = "echo " + version + " > /boot/grub/" + target + "/core.img\n"
		return []*fake.Package{loader, shipping(applytest.Pkg("library", version), "/usr/lib/library.so")}
	}
	h := newGRUBHost(t, release("1"), release("2", more...))
	h.write("/dev/one", disk("1"), "/dev/two", disk("2"), "/boot/efi/EFI/debian/grubx64.efi", "",
		answersFile, answer("grub-pc/install_devices", "/dev/one, /dev/two")+answer("grub2/update_nvram", "false"))
	return h
}

const needsLibrary = "depends library (>= 2)"

func biosHost(t *testing.T, more ...string) *grubHost {
	return loaderHost(t, "grub-pc", "i386-pc", more...)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// enact returns the plan of a run that succeeds.
func (h *grubHost) enact(o apply.Options) string {
	return oneLine(applytest.PlanText(h.t, h.MustEnact(o).Plan))
}

// fails returns the report of a run that is undone.
func (h *grubHost) fails(o apply.Options) string {
	h.t.Helper()
	r, err := h.Enact(o)
	if err != nil || !r.Partial() {
		h.t.Fatalf("the run does not fail in its leaf: %v", err)
	}
	return oneLine(applytest.ReportText(h.t, r))
}

func (h *grubHost) refuses(o apply.Options, says ...string) {
	h.t.Helper()
	before := h.Print()
	_, err := h.Enact(o)
	applytest.Says(h.t, fmt.Sprint(err), says...)
	h.Same("after the refusal", before)
}

func (h *grubHost) hasRun(want ...string) {
	h.t.Helper()
	if !slices.Equal(h.ran, want) {
		h.t.Errorf("golem ran %q, want %q", h.ran, want)
	}
}

func TestGRUBIsRolledBackByItsOldInstaller(t *testing.T) {
	h := biosHost(t, needsLibrary)
	if text := h.enact(applytest.Upgrade()); strings.Contains(text, "Cannot be undone") {
		t.Errorf("the plan denies the way back: %s", text)
	}
	applytest.Says(t, h.enact(h.RollbackUpgrade()), "golem runs "+installOn+"/dev/one")
	h.hasRun("1: "+installOn+"/dev/one", "1: "+installOn+"/dev/two", "1: update-grub")
	h.Content(t, "/usr/lib/library.so", "1")
}

func TestGRUBForUEFIIsRolledBackWithDebconfsFlags(t *testing.T) {
	h := loaderHost(t, "grub-efi-amd64", "x86_64-efi")
	h.write(secureBootFile, "\x06\x00\x00\x00\x00")
	h.enact(applytest.Upgrade())
	h.enact(h.RollbackUpgrade())
	h.hasRun("1: grub-install --target=x86_64-efi --no-nvram", "1: update-grub")
}

func TestTheUndoOfAFailedUpgradeInstallsTheOldGRUB(t *testing.T) {
	h := biosHost(t)
	h.Machine.Archive[1].FailsToConfigure, h.Machine.Archive[1].Depends = true, "grub-pc (>= 2)"
	h.fails(applytest.Upgrade())
	h.hasRun("1: "+installOn+"/dev/one", "1: "+installOn+"/dev/two", "1: update-grub")
}

func TestTheUndoOfAFailedRollbackInstallsTheNewGRUBAgain(t *testing.T) {
	h := biosHost(t)
	h.enact(applytest.Upgrade())
	h.Fault = func(op, _ string) error {
		if op == "grub-install" && len(h.ran) == 1 {
			return os.ErrPermission
		}
		return nil
	}
	applytest.Says(t, h.fails(h.RollbackUpgrade()), "install the restored GRUB")
	h.hasRun("1: "+installOn+"/dev/one", "2: "+installOn+"/dev/one", "2: "+installOn+"/dev/two", "2: update-grub")
}

func TestARollbackSkipsGRUBInstallIfNoDiskWasWritten(t *testing.T) {
	t.Parallel()
	for name, arrange := range map[string]func(*grubHost){
		"in a container":               func(h *grubHost) { h.write("/run/systemd/container", "lxc\n", secureBootFile, secureBootOn) },
		"if the upgrade wrote no disk": func(h *grubHost) { h.Machine.Archive[0].Postinst = "" },
	} {
		t.Run(name, func(t *testing.T) {
			h := biosHost(t)
			arrange(h)
			h.enact(applytest.Upgrade())
			h.enact(h.RollbackUpgrade())
			h.Content(t, "/usr/sbin/grub-install", "1")
			h.hasRun()
		})
	}
}

func TestThePlanFailsIfAnInstallDiskOfGRUBIsMissing(t *testing.T) {
	h := biosHost(t)
	h.must(os.Remove(h.RootDir + "/dev/two"))
	h.refuses(applytest.Upgrade(), "/dev/two, which does not exist")
}

func TestUpgradeAndRollbackPlansExplainWhyABootLoaderIsNotRolledBack(t *testing.T) {
	t.Parallel()
	for why, c := range map[string]struct {
		name    string
		arrange func(*grubHost)
	}{
		"Secure Boot is on":      {"grub-pc", func(h *grubHost) { h.write(secureBootFile, secureBootOn) }},
		"container or chroot":    {"grub-pc", (*grubHost).enterChroot},
		"where grub-efi-amd64":   {"grub-efi-amd64", func(h *grubHost) { h.write("/usr/lib/grub/grub-multi-install", "") }},
		"where grub-cloud-amd64": {"grub-cloud-amd64", func(*grubHost) {}},
		"no other boot loader":   {"systemd-boot", func(*grubHost) {}},
	} {
		t.Run(why, func(t *testing.T) {
			h := loaderHost(t, c.name, "i386-pc")
			c.arrange(h)
			text := h.enact(applytest.Upgrade())
			applytest.Says(t, text, "Cannot be undone", why)
			if strings.Contains(text, "the whole upgrade") {
				t.Errorf("the plan denies the library's way back: %s", text)
			}
			applytest.Says(t, h.enact(h.RollbackUpgrade()), c.name+" stays 2", why)
			h.Content(t, "/usr/lib/library.so", "1")
			h.Content(t, "/usr/sbin/grub-install", "2")
			h.hasRun()
		})
	}
}

func TestGRUBIsNotInstalledOnAnotherDiskOfTheSameName(t *testing.T) {
	h := biosHost(t)
	h.enact(applytest.Upgrade())
	h.write("/dev/two", disk("3"))
	applytest.Says(t, h.enact(h.RollbackUpgrade()), "grub-pc stays 2", "no longer those that the upgrade wrote")
	h.hasRun()
}

func TestThePlanWarnsIfABootLoaderPreventsTheWholeRollback(t *testing.T) {
	h := biosHost(t, needsLibrary)
	h.write(secureBootFile, secureBootOn)
	applytest.Says(t, h.enact(applytest.Upgrade()), "the whole upgrade, which golem rollback --upgrade will refuse", "grub-pc needs library (>= 2)")
	h.refuses(h.RollbackUpgrade(), "grub-pc needs library (>= 2), and stays: Secure Boot is on")
}

func TestAnUndoSaysThatTheNewBootLoaderStaysOnTheDisk(t *testing.T) {
	h := biosHost(t, needsLibrary)
	h.write(secureBootFile, secureBootOn)
	bad := applytest.Pkg("tool", "2", "depends grub-pc (>= 2)")
	bad.FailsToConfigure = true
	h.Machine.Install(applytest.Pkg("tool", "1"), false)
	h.Machine.Archive = append(h.Machine.Archive, bad)
	h.must(h.Machine.Save())
	applytest.Says(t, h.fails(applytest.Upgrade()), "the new boot loader on the disk stays: Secure Boot is on")
	h.Content(t, biosImage, "2\n")
	h.hasRun()
}

func TestARollbackSkipsAnIrreversibleUpgradeOfOnlyTheBootLoader(t *testing.T) {
	h := loaderHost(t, "systemd-boot", "none")
	for _, p := range slices.Backward(h.Machine.Archive) {
		h.Machine.Next = []*fake.Package{p}
		h.enact(applytest.Upgrade())
	}
	applytest.Says(t, h.enact(h.RollbackUpgrade()), "The newer upgrade of systemd-boot stays")
	h.Content(t, "/usr/lib/library.so", "1")
	h.refuses(h.RollbackUpgrade(), "none of its packages can be rolled back")
}

package grub_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"golem/apply"
	"golem/e2e/steady"
	"golem/plan"
	"golem/reconcilers/system/grub"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/state"
)

func kernelPackages(release string) []*fake.Package {
	name, version := "linux-image-"+release, strings.Split(release, "-")[1]
	return []*fake.Package{shipping(applytest.Pkg(name, "1"), "/boot/vmlinuz-"+release), applytest.Pkg("linux-image-cloud-amd64", version, "depends "+name)}
}

// kernelHost has newKernel in its archive.
func kernelHost(t *testing.T) *grubHost {
	t.Parallel()
	h := newGRUBHost(t, kernelPackages(oldKernel), kernelPackages(newKernel))
	h.template = debianMenu
	return h
}

// kernelNotes returns the notes in the plan of golem upgrade --reboot.
func (h *grubHost) kernelNotes() string {
	o := applytest.Upgrade()
	p, _, err := h.PlannedAs(plan.Input{Scroll: o.Scroll, Lineage: o.Lineage})
	h.must(err)
	var notes []string
	h.must(h.On(nil, func(o apply.Options) (err error) {
		notes, err = apply.KernelNotes(o.Host, p)
		return err
	}))
	return strings.Join(notes, " ")
}

func (h *grubHost) upgradeAndReboot() { h.EnactAndReboot(applytest.Upgrade(), "a test") }

// triesAndRuns plays a GRUB that begins the trial, and a host that comes up with a kernel in the end.
func (h *grubHost) triesAndRuns(kernel string) {
	h.t.Helper()
	applytest.Says(h.t, h.read(trialFile), "golem_trial=pending\n")
	h.write(trialFile, strings.Replace(h.read(trialFile), "pending", "begun", 1))
	h.runs(kernel)
}

func (h *grubHost) endsAs(outcome state.Outcome, says ...string) {
	h.t.Helper()
	r, err := h.FinishReboot()
	if err != nil || r == nil || r.Outcome != outcome {
		h.t.Fatalf("the reboot ends as %+v, %v; want %s", r, err, outcome)
	}
	applytest.Says(h.t, r.Text(), says...)
}

func (h *grubHost) hasNoTrial() {
	h.t.Helper()
	for at := range h.Print() {
		if strings.Contains(at, "golem") || strings.Contains(at, "custom.cfg") || strings.Contains(at, "emergency") {
			h.t.Errorf("%s is left", at)
		}
	}
}

func (h *grubHost) defaultsToOldKernel() {
	h.t.Helper()
	const uuid = "ff3033ec-d28d-4926-8717-6c69f7f1a595"
	applytest.Says(h.t, h.read(customFile), "set default='gnulinux-advanced-"+uuid+">gnulinux-"+oldKernel+"-advanced-"+uuid+"'")
}

func TestANewKernelIsTriedOnceAndStaysIfItPasses(t *testing.T) {
	h := kernelHost(t)
	applytest.Says(t, h.kernelNotes(), "GRUB tries the new kernel once", oldKernel)
	h.upgradeAndReboot()
	h.defaultsToOldKernel()
	applytest.Says(t, h.read(customFile), "linux\t/vmlinuz-"+newKernel+" root=", " quiet panic=10 ", "initrd\t/initrd.img-"+newKernel+"\n")
	h.triesAndRuns(newKernel)
	h.endsAs(apply.RebootPassed)
	h.hasNoTrial()
}

func TestAKernelThatDoesNotComeUpIsRolledBack(t *testing.T) {
	h := kernelHost(t)
	h.upgradeAndReboot()
	h.triesAndRuns(oldKernel)
	h.endsAs(apply.RolledBack, "kernel "+newKernel+" did not come up, and the host booted "+oldKernel)
	h.Content(t, menuFile, debianMenu)
	h.hasNoTrial()
}

func TestAnUpgradeIsRolledBackIfTheHostBootsAnotherKernel(t *testing.T) {
	h := kernelHost(t)
	h.write(secureBootFile, secureBootOn)
	h.upgradeAndReboot()
	h.Content(t, customFile, "")
	h.endsAs(apply.RolledBack, "kernel "+newKernel+" did not come up")
}

func TestTheOldKernelStaysTheDefaultWhileAFailedKernelIsFirstInTheMenu(t *testing.T) {
	h := kernelHost(t)
	h.MustEnact(applytest.Upgrade())
	h.MustApply(t, applytest.Once(applytest.FileGlyph("/etc/motd", "a later run\n")))
	h.upgradeAndReboot()
	h.triesAndRuns(oldKernel)
	h.endsAs(apply.Failed, "GRUB boots kernel "+oldKernel+" until")

	h.upgradeAndReboot()
	applytest.Says(t, h.kernelNotes(), "Kernel "+newKernel+" has failed")
	applytest.Says(t, h.read(trialFile), "golem_trial=begun")
	h.endsAs(apply.RebootPassed)

	h.Machine.Next = kernelPackages(newerKernel)
	h.upgradeAndReboot()
	h.triesAndRuns(oldKernel)
	h.endsAs(apply.RolledBack, newerKernel)
	h.defaultsToOldKernel()

	h.upgradeAndReboot()
	h.triesAndRuns(newerKernel)
	h.endsAs(apply.RebootPassed)
	h.hasNoTrial()
}

func TestATrialBootThatGRUBSkippedCausesNoRollbackAndIsNotRetried(t *testing.T) {
	h := kernelHost(t)
	h.upgradeAndReboot()
	applytest.Says(t, h.read(trialFile), "pending")
	h.endsAs(apply.Failed, "kernel "+newKernel+" was not tried", "GRUB did not begin the trial")
	h.Content(t, customFile, "")

	h.EnactAndReboot(applytest.Upgrade()) // for the host's own reason
	applytest.Says(t, h.kernelNotes(), "the host stays down", "GRUB did not begin an earlier trial")
	h.Content(t, customFile, "")
	h.runs(newKernel)
	h.endsAs(apply.RebootPassed)
}

func TestTheNextApplyCancelsAKernelTestBootThatNeverHappened(t *testing.T) {
	steady.NeedRoot(t, "remove the unit of a reboot")
	h := kernelHost(t)
	h.upgradeAndReboot()
	h.MustApply(t, applytest.Once(applytest.FileGlyph("/etc/motd", "a later run\n")))
	h.hasNoTrial()
}

func TestARebootStaysUnfinishedUntilGolemsTemporaryGRUBFilesAreRemoved(t *testing.T) {
	h := kernelHost(t)
	h.upgradeAndReboot()
	h.triesAndRuns(newKernel)
	failed := map[string]bool{}
	h.Fault = func(_, at string) error {
		if strings.HasPrefix(at, grub.Dir) && !failed[at] {
			failed[at] = true
			return os.ErrPermission
		}
		return nil
	}
	for range 2 {
		if r, err := h.FinishReboot(); !errors.Is(err, os.ErrPermission) || r.IsOver() {
			t.Fatalf("the reboot ends as %+v, %v", r, err)
		}
	}
	h.endsAs(apply.RebootPassed)
	h.hasNoTrial()
}

func TestABootLoaderThatGolemDoesNotUnderstandIsLeftAloneAndThePlanSaysSo(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ file, text, old, edited, says string }{
		"systemd-boot":   {file: "/proc/cmdline", text: `initrd=\initrd ro`, says: "GRUB did not boot this host"},
		"extlinux":       {file: "/proc/cmdline", text: "BOOT_IMAGE=/vmlinuz-" + oldKernel + " ro initrd=/initrd", says: "GRUB did not boot this host"},
		"Secure Boot":    {file: secureBootFile, text: secureBootOn, says: "Secure Boot is on"},
		"custom.cfg":     {file: customFile, text: "set timeout=9\n", says: "is somebody else's"},
		"grub-reboot":    {file: "/boot/grub/grubenv", text: "next_entry=2\n", says: "grub-reboot"},
		"read-only":      {file: "/proc/self/mountinfo", text: "30 1 254:3 / /boot ro - ext4 /dev/vda3 ro\n", says: "read-only"},
		"password":       {old: "serial\n", edited: "set superusers=\"root\"\n", says: "password"},
		"default":        {old: `default="0"`, edited: `default="${saved_entry}"`, says: "GRUB_DEFAULT"},
		"another system": {old: "gnulinux-simple", edited: "osprober-gnulinux-simple", says: "the first entry"},
		"no 41_custom":   {old: "  source", edited: "# source", says: "does not read"},
		"LVM":            {old: "insmod part_gpt", edited: "insmod lvm", says: "LVM"},
		"btrfs":          {old: "insmod ext2", edited: "insmod btrfs", says: "only on ext4"},
	} {
		t.Run(name, func(t *testing.T) {
			h := kernelHost(t)
			h.template = strings.ReplaceAll(debianMenu, c.old, c.edited)
			h.updateMenu()
			if c.file != "" {
				h.write(c.file, c.text)
			}
			applytest.Says(t, h.kernelNotes(), "If the new kernel does not boot, the host stays down", c.says)
			h.write("/boot/vmlinuz-"+newKernel, "")
			h.updateMenu()
			before := h.Print()
			h.must(h.On(nil, func(o apply.Options) error {
				prepared := grub.Read(o.Host).Prepare()
				h.Same("before the boot", before)
				_, ended := grub.Read(o.Host).EndTrial(false)
				return errors.Join(prepared, ended)
			}))
			h.Same("after the boot", before)
		})
	}
}

func TestThePlanSaysThatAKernelWhichIsReplacedUnderItsOwnNameHasNoFallback(t *testing.T) {
	h := kernelHost(t)
	h.Machine.Archive = []*fake.Package{shipping(applytest.Pkg("linux-image-"+oldKernel, "2"), "/boot/vmlinuz-"+oldKernel)}
	applytest.Says(t, h.kernelNotes(), "the host stays down", "its files are replaced")
}

func TestAFailedRebootRollsBackTheLastUpgradeEvenFromAnEarlierRun(t *testing.T) {
	t.Parallel()
	h := newGRUBHost(t, append(kernelPackages(oldKernel), applytest.Pkg("tool", "1")), nil)
	h.template = debianMenu
	for _, next := range [][]*fake.Package{{applytest.Pkg("tool", "2")}, {applytest.Pkg("tool", "3")}, {applytest.Pkg("tool", "4")}, kernelPackages(newKernel)} {
		h.Machine.Next = next
		h.MustEnact(applytest.Upgrade())
	}
	h.upgradeAndReboot()
	h.triesAndRuns(oldKernel)
	h.endsAs(apply.RolledBack, "golem rolled back _upgrades@4")
	if upgrades, logs := h.Upgrades(), h.Logs(); len(upgrades) != 2 || len(logs) != 2 {
		t.Errorf("the first upgrade had expired, and the journal has %+v with the logs %v", upgrades, logs)
	}
	h.CheckJournal(t)
}

func TestAFailedRebootKeepsAnUpgradeThatAlreadySurvivedAReboot(t *testing.T) {
	h := kernelHost(t)
	h.upgradeAndReboot()
	h.triesAndRuns(newKernel)
	h.endsAs(apply.RebootPassed)
	h.upgradeAndReboot()
	h.runs(oldKernel)
	h.endsAs(apply.Failed, "the run had changed nothing")
}

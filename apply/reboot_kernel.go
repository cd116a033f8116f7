package apply

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golem/plan"
	"golem/reconcilers/checks"
	"golem/reconcilers/facts"
	"golem/reconcilers/host"
	"golem/scrolls"
	"golem/state"
)

// This file has a reboot's part in the trial of a new kernel. reconcilers/internal/grub has the boot loader's.

const howToEndDefault = "until golem tries a newer kernel, or you delete /boot/grub/custom.cfg"

// KernelNotes says how a reboot after a plan guards against a new kernel that does not boot; nothing if there is no such kernel.
func KernelNotes(h *host.Host, p *plan.Plan) ([]string, error) {
	loader := checks.ReadBootLoader(h)
	if loader.Running == "" || (p.Upgrade != nil && p.Upgrade.Back) {
		return nil, nil
	}
	installed, err := facts.NewKernels(h, checks.Uptime(h))
	if err != nil {
		return nil, err
	}
	var losesRunning, bringsOther bool
	note := func(release string, comes bool) {
		losesRunning = losesRunning || release == loader.Running
		bringsOther = bringsOther || (release != loader.Running && comes)
	}
	for _, release := range installed {
		note(release, true)
	}
	for c := range p.EachChange {
		if release := plannedKernel(c.Key); release != "" && c.Op != state.Noop {
			note(release, c.Op != state.Remove)
		}
	}
	const unguarded = "If the new kernel does not boot, the host stays down. golem cannot fall back to the running one: %s."
	bootsOther := loader.First != "" && loader.First != loader.Running
	switch {
	case losesRunning:
		return []string{fmt.Sprintf(unguarded, "its files are replaced or removed")}, nil
	case !bringsOther && !bootsOther:
		return nil, nil
	case !bringsOther && loader.FirstHasFailed():
		return []string{fmt.Sprintf("Kernel %s has failed, so GRUB boots %s %s.", loader.First, loader.Running, howToEndDefault)}, nil
	case loader.NoTrial != "":
		return []string{fmt.Sprintf(unguarded, loader.NoTrial)}, nil
	}
	return []string{"GRUB tries the new kernel once. If that does not come up, the host boots " + loader.Running + " again."}, nil
}

// plannedKernel returns the release in the key of a kernel's package; "" for any other key, also that of linux-image-amd64.
func plannedKernel(key scrolls.Key) string {
	for _, prefix := range []string{"linux-image-", "linux-image-unsigned-", "proxmox-kernel-", "pve-kernel-"} {
		release, isKernel := strings.CutPrefix(string(key), "apt:"+prefix)
		if isKernel && strings.IndexFunc(release, unicode.IsDigit) == 0 {
			return strings.TrimSuffix(strings.TrimSuffix(release, "-unsigned"), "-signed")
		}
	}
	return ""
}

// judgeKernel adds a failure to a reboot if the host runs another kernel than GRUB was to choose.
// It reports whether GRUB skipped the trial, which says nothing against the kernel or the run.
func (r *Rebooter) judgeKernel(open *loggedReboot) (wasSkipped bool, err error) {
	loader := checks.ReadBootLoader(r.Host)
	if open.Kernel == "" || open.Kernel == loader.Running {
		return false, nil
	}
	cause := "did not come up"
	wasSkipped = open.IsTrial && loader.SkippedTrial()
	if wasSkipped {
		cause, err = "was not tried", loader.GiveUpTrials()
	}
	open.Failures = slices.Insert(open.Failures, 0, fmt.Sprintf("kernel %s %s, and the host booted %s", open.Kernel, cause, loader.Running))
	open.FailedChecks = slices.Insert(open.FailedChecks, 0, "kernel")
	return wasSkipped, err
}

// conclude ends the trial of a kernel, and then journals the reboot's outcome. In the other order, a power cut in between would
// leave a host that has passed on its old kernel.
func (r *Rebooter) conclude(open *loggedReboot, outcome state.Outcome) (err error) {
	if open.DefaultKernel, err = checks.ReadBootLoader(r.Host).EndTrial(len(open.Failures) > 0); err != nil {
		return fmt.Errorf("end the trial of the new kernel: %w", err)
	}
	open.Outcome = outcome
	return r.save()
}

package apply

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golem/plan"
	"golem/reconcilers/host"
	"golem/reconcilers/system/facts"
	"golem/reconcilers/verify/checks"
	"golem/scrolls"
	"golem/state"
)

// GRUB can boot a new kernel once, as a trial, and fall back to the old one. This file checks the result of that trial.
// Package reconcilers/system/grub configures the boot loader.

const defaultKernelHint = "until golem tries a newer kernel, or you delete /boot/grub/custom.cfg"

// KernelNotes explains whether the host can fall back if a new kernel fails to boot. It is nil without a new kernel.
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
		if release := kernelRelease(c.Key); release != "" && c.Op != state.Noop {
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
		return []string{fmt.Sprintf("Kernel %s has failed, so GRUB boots %s %s.", loader.First, loader.Running, defaultKernelHint)}, nil
	case loader.NoTrial != "":
		return []string{fmt.Sprintf(unguarded, loader.NoTrial)}, nil
	}
	return []string{"GRUB tries the new kernel once. If that does not come up, the host boots " + loader.Running + " again."}, nil
}

// kernelRelease returns the release from the key of a kernel package. It returns "" for other keys, including
// metapackages like linux-image-amd64.
func kernelRelease(key scrolls.Key) string {
	for _, prefix := range []string{"linux-image-", "linux-image-unsigned-", "proxmox-kernel-", "pve-kernel-"} {
		release, isKernel := strings.CutPrefix(string(key), "apt:"+prefix)
		if isKernel && strings.IndexFunc(release, unicode.IsDigit) == 0 {
			return strings.TrimSuffix(strings.TrimSuffix(release, "-unsigned"), "-signed")
		}
	}
	return ""
}

// checkKernel adds a failure if the host did not boot the expected kernel. It reports whether GRUB skipped the trial,
// in which case neither the kernel nor the run is at fault.
func (r *Rebooter) checkKernel(reboot *rebootEntry) (wasSkipped bool, err error) {
	loader := checks.ReadBootLoader(r.Host)
	if reboot.Kernel == "" || reboot.Kernel == loader.Running {
		return false, nil
	}
	cause := "did not come up"
	wasSkipped = reboot.IsTrial && loader.SkippedTrial()
	if wasSkipped {
		cause, err = "was not tried", loader.GiveUpTrials()
	}
	reboot.Failures = slices.Insert(reboot.Failures, 0, fmt.Sprintf("kernel %s %s, and the host booted %s", reboot.Kernel, cause, loader.Running))
	reboot.FailedChecks = slices.Insert(reboot.FailedChecks, 0, "kernel")
	return wasSkipped, err
}

// saveOutcome ends GRUB's one-time boot of a new kernel, and then journals the outcome. In the opposite order, a power
// cut in between would leave the old kernel as the default although the new one passed.
func (r *Rebooter) saveOutcome(reboot *rebootEntry, outcome state.Outcome) (err error) {
	if reboot.DefaultKernel, err = checks.ReadBootLoader(r.Host).EndTrial(len(reboot.Failures) > 0); err != nil {
		return fmt.Errorf("end the trial of the new kernel: %w", err)
	}
	reboot.Outcome = outcome
	return r.save()
}

package grub_test

import (
	"context"
	_ "embed"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/testkit/applytest"
	"golem/reconcilers/testkit/fake"
	"golem/reconcilers/undo/watch"
)

// These tests run whole upgrades and reboots in memory. e2e/kernel/vm_grub_test.go has the real GRUB.

// debianMenu is the output of Debian 12's update-grub for oldKernel.
//
//go:embed testdata/grub.cfg
var debianMenu string

const (
	oldKernel, newKernel, newerKernel = "6.1.0-58-cloud-amd64", "6.1.0-59-cloud-amd64", "6.1.0-60-cloud-amd64"

	menuFile, customFile, trialFile = "/boot/grub/grub.cfg", "/boot/grub/custom.cfg", "/boot/grub/golem.env"
	secureBootFile, secureBootOn    = "/sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c", "\x06\x00\x00\x00\x01"
)

// A grubHost was booted by GRUB, and runs oldKernel.
type grubHost struct {
	*applytest.UpgradeHost
	t *testing.T
	// template is the menu for oldKernel alone; "" if no hook updates the menu.
	template string
	// ran has each call of GRUB's programs, after the version that was installed then.
	ran []string
}

func newGRUBHost(t *testing.T, old, archive []*fake.Package) *grubHost {
	h := &grubHost{UpgradeHost: applytest.NewUpgradeHost(t, old, archive), t: t}
	h.write(menuFile, debianMenu, "/etc/kernel/postrm.d/zz-update-grub", "", "/usr/sbin/update-grub", "", "/proc/1/environ", "TERM=linux\x00")
	h.runs(oldKernel)
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		others := opened.Exec
		opened.Exec = func(ctx context.Context, c host.Command) (host.Output, error) {
			switch { // the fake apt has no package files, in which golem measures a kernel
			case slices.Contains(c.Argv, "--print-uris"):
				return host.Output{Stdout: []byte("'file:/srv/kernel.deb' kernel.deb 1\n")}, nil
			case slices.Contains(c.Argv, "--contents"):
				return host.Output{}, nil
			case c.Changes:
				defer h.updateMenu()
			}
			isHook := slices.Contains([]string{"env", "ldconfig", "dpkg-trigger"}, c.Argv[0]) || slices.Contains(c.Argv, "--triggers-only")
			if !isHook && !strings.Contains(c.Argv[0], "grub") {
				return others(ctx, c)
			}
			return host.Output{}, watch.RunFake(c, func(announce func(watch.Announcement) error) error {
				if isHook {
					return nil
				}
				return h.runGRUB(c.Argv, announce)
			})
		}
	}
	return h
}

func (h *grubHost) runGRUB(argv []string, announce func(watch.Announcement) error) error {
	version := h.read("/usr/sbin/grub-install")
	h.ran = append(h.ran, version+": "+strings.Join(argv, " "))
	if argv[0] == "grub-install" {
		image := "/boot/grub/" + strings.TrimPrefix(argv[1], "--target=") + "/core.img"
		h.must(announce(watch.Announcement{Path: image}))
		h.write(image, version+"\n")
	}
	return h.Fault(argv[0], "")
}

// updateMenu gives each kernel its entries, the newest first.
func (h *grubHost) updateMenu() {
	if h.template == "" {
		return
	}
	images, err := filepath.Glob(h.RootDir + "/boot/vmlinuz-*")
	h.must(err)
	from, to := strings.Index(h.template, "\tmenuentry "), strings.LastIndex(h.template, "\n}\n")+1
	head, rest := "", h.template[to:]
	for _, image := range images {
		_, kernel, _ := strings.Cut(filepath.Base(image), "-")
		head, rest = strings.ReplaceAll(h.template[:from], oldKernel, kernel), strings.ReplaceAll(h.template[from:to], oldKernel, kernel)+rest
	}
	h.write(menuFile, head+rest)
}

func (h *grubHost) runs(kernel string) {
	h.write("/proc/sys/kernel/osrelease", kernel+"\n", "/proc/cmdline", "BOOT_IMAGE=/vmlinuz-"+kernel+" ro quiet\n")
}

// write takes the name and the text of each file.
func (h *grubHost) write(files ...string) {
	for file := range slices.Chunk(files, 2) {
		h.WriteFile(h.t, file[0], file[1])
	}
}

// read returns "" for a missing file.
func (h *grubHost) read(file string) string {
	text, err := os.ReadFile(h.RootDir + file)
	if !os.IsNotExist(err) {
		h.must(err)
	}
	return string(text)
}

func (h *grubHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func shipping(p *fake.Package, file string) *fake.Package {
	p.Ships = map[string]string{file: p.Version}
	return p
}

// enterChroot makes the host a chroot.
func (h *grubHost) enterChroot() {
	arrange := h.Arrange
	h.Arrange = func(opened *host.Host) {
		arrange(opened)
		opened.IsChroot = true
	}
}

package machine

import (
	_ "embed"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"

	"golem/e2e/internal/harness"
)

var (
	//go:embed inuse_packages.sh
	inUsePackagesScript string
	//go:embed inuse_setup.sh
	inUseSetupScript string
)

// inUseTree returns a directory with the three file systems of a host in use: root, srv and var.img.
// The packages have a cached tree of their own, so that a change to the setup does not install them again.
var inUseTree = sync.OnceValues(func() (string, error) {
	packages, err := inUsePackagesTree()
	if err != nil {
		return "", err
	}
	return CachedOver("inuse", func(_, tree string) error {
		return Unsynced(tree, func(dir string) error { return setUpInUse(packages, dir) })
	}, filepath.Base(packages), inUseSetupScript, splitDisksScript)
})

var inUsePackagesTree = sync.OnceValues(func() (string, error) {
	return CachedOver("inuse-packages", func(base, tree string) error {
		return TreeOver(base, tree, installInUsePackages)
	}, inUsePackagesScript, bootPackages())
})

// bootPackages returns a kernel and GRUB's modules. None of them depends on the package with grub-install.
func bootPackages() []string {
	kernel, grub := "linux-image-cloud-"+runtime.GOARCH, "grub-pc-bin"
	if IsUbuntu {
		kernel = "linux-image-virtual"
	}
	if runtime.GOARCH != "amd64" {
		grub = "grub-efi-" + runtime.GOARCH + "-bin"
	}
	return []string{kernel, grub}
}

func installInUsePackages(tree, mirror string) error {
	return WithSources(tree, Source(mirror), func() error {
		if err := InTree(tree)(append([]string{"sh", "-ec", inUsePackagesScript, "sh"}, bootPackages()...)...); err != nil {
			return err
		}
		return moveToArchive(tree, filepath.Join(tree, "srv/repo"))
	})
}

// splitDisksScript moves /var and /srv out of the root in the directory $1, and leaves empty mount points.
const splitDisksScript = `cd "$1"
/sbin/mkfs.ext4 -q -b 4096 -I 256 -N 131072 -J size=16 -E lazy_itable_init,lazy_journal_init -d root/var var.img 4G
rm -r root/var
mv root/srv srv
mkdir -m 755 root/var root/srv`

func setUpInUse(packages, dir string) error {
	root := filepath.Join(dir, "root")
	if err := harness.Quiet(exec.Command("cp", "-a", "--reflink=auto", packages, root)); err != nil {
		return err
	}
	probe := Package{Name: "probe", Files: map[string]string{"/usr/share/probe/file": "installed\n"}, Postinst: "true\n"}
	own := filepath.Join(root, "root/probe")
	if err := errors.Join(os.Mkdir(own, 0o700), probe.Build(own)); err != nil {
		return err
	}
	if err := InTree(root)("sh", "-ec", inUseSetupScript); err != nil {
		return err
	}
	return harness.Quiet(exec.Command("sh", "-ec", splitDisksScript, "sh", dir))
}

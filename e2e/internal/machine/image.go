package machine

import (
	"testing"

	"golem/e2e/internal/harness"
)

// ServerTree returns the tree of ServerHost: that of all hosts, with real servers in its archive.
func ServerTree(t testing.TB) string { return neededTree(t, serverTree) }

// WholeTree returns the tree of BootWhole.
func WholeTree(t testing.TB) string { return neededTree(t, wholeTree) }

func neededTree(t testing.TB, get func() (string, error)) string {
	t.Helper()
	Need(t)
	tree, err := get()
	harness.NoError(t, err)
	return tree
}

// BaseImage is the name under which the builder of Dockerfile has its base image.
const BaseImage = "debian:12"

// Dockerfile is like Chroot, but the builder runs docker, and has the image's files as BaseImage, as prepare has left them.
// docker keeps its layers in memory, because an overlay cannot lie on the builder's own.
func Dockerfile(t testing.TB, tree string, prepare func(image *Machine)) (image, builder *Machine) {
	t.Helper()
	image = New(t, tree)
	image.mount()
	builder = BootOver(t, WholeTree(t), AllowKeyrings, "--bind="+image.Root+":"+ChrootDir)
	image.builder = builder
	image.Share("/proc", "/dev")
	prepare(image)
	image.Unshare("/proc")
	image.Unshare("/dev")
	builder.Write("/etc/docker/daemon.json", `{"storage-driver": "overlay2"}`)
	builder.Sh(`mkdir -p /var/lib/docker; mount -t tmpfs -o mode=710 tmpfs /var/lib/docker; systemctl start docker
tar --numeric-owner --exclude=./usr/local/bin/golem --exclude=.` + Site + ` -C ` + ChrootDir + ` -c . | docker import - ` + BaseImage)
	return image, builder
}

// Export replaces the files of an image of Dockerfile with those of one of docker's images. It keeps the files that docker
// leaves out of a build, and those that no build changes.
func (m *Machine) Export(name string) {
	m.T.Helper()
	m.builder.Sh(`cd ` + ChrootDir + `
find etc var usr opt root home srv -mindepth 1 -maxdepth 1 ! -path etc/hosts ! -path etc/hostname ! -path etc/resolv.conf \
	! -path etc/mtab ! -path srv/repo -exec rm -rf {} +
docker export "$(docker create ` + name + ` true)" | tar --numeric-owner --anchored -xp --exclude=.dockerenv --exclude=dev --exclude=srv/repo \
	--exclude=etc/hosts --exclude=etc/hostname --exclude=etc/resolv.conf --exclude=etc/mtab`)
}

// Clone boots a copy of an image that is not booted.
func (m *Machine) Clone() *Machine {
	m.T.Helper()
	clone := New(m.T, m.Tree)
	clone.mountCopyOf(m)
	clone.PowerOn()
	return clone
}

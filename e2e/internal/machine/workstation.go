package machine

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golem/e2e/internal/harness"
)

// InstallRootless is a script that installs podman for ordinary users.
// podman 5 needs passt. The pattern lets apt skip that package on Debian 11, which lacks it.
const InstallRootless = `apt-get install --yes --no-install-recommends podman runc uidmap slirp4netns git '?exact-name(passt)'
rm -f /etc/systemd/system/*.wants/podman*`

const (
	// WorkstationAddress is an address of the Workstation that a container with a network can reach.
	WorkstationAddress = "198.51.100.1"
	// DebianImage is the image that ImportDebian creates.
	DebianImage = "localhost/debian:test"
	// WorkDir is the directory in which the Workstation's user works.
	WorkDir = "/home/dev/site"
)

// A Workstation is a host on which the ordinary user "dev" has rootless podman, for golem test.
type Workstation struct {
	*Machine
	// Downloads counts the packages that the mirror has served.
	Downloads atomic.Int64
}

// BootWorkstation boots a Workstation without any image.
func BootWorkstation(t testing.TB) *Workstation {
	t.Helper()
	Need(t)
	install := func(tree, mirror string) error {
		return WithSources(tree, Source(mirror), func() error { return InTree(tree)("sh", "-ec", InstallRootless) })
	}
	tree, err := CachedOver("workstation", func(base, tree string) error { return TreeOver(base, tree, install) }, InstallRootless)
	harness.NoError(t, err)
	w := &Workstation{Machine: BootOver(t, tree, AllowKeyrings)}
	w.Write("/etc/containers/containers.conf", podmanRecipe.files["/etc/containers/containers.conf"])
	// podman's overlays cannot lie on the host's own overlay. A user namespace mounts /proc and /sys only if it can see whole ones.
	w.Sh(`ip address add ` + WorkstationAddress + `/32 dev lo
mkdir -p /run/whole/proc /run/whole/sys /var/lib/containers; mount -t proc proc /run/whole/proc; mount -t sysfs sysfs /run/whole/sys
mount -t tmpfs -o mode=755 tmpfs /home; mount -t tmpfs -o mode=755 tmpfs /var/lib/containers; chmod 666 /dev/net/tun
useradd --create-home --uid 1000 dev; install -d -o dev -m 700 /run/user/1000; install -d -o dev ` + WorkDir)
	w.Write("/usr/local/bin/as-dev", AsDevScript)
	w.Must("chmod", "755", "/usr/local/bin/as-dev")
	w.MustAsDev(`mkdir -p ~/.config/containers; printf '[storage]\ndriver = "overlay"\n' >~/.config/containers/storage.conf
git config --global user.name dev; git config --global user.email dev@example.invalid`)
	return w
}

// AsDevScript runs a shell script as dev, in a control group that dev owns, as after a login.
const AsDevScript = `#!/bin/sh
exec systemd-run --quiet --pipe --wait --collect -p User=dev -p Delegate=yes -p KillMode=process -p WorkingDirectory=` + WorkDir + ` \
	-E XDG_RUNTIME_DIR=/run/user/1000 -E "SCRIPT=$1" sh -ec 'eval "$$SCRIPT"'
`

// AsDev runs a shell script as the ordinary user, in WorkDir.
func (w *Workstation) AsDev(script string) harness.Answer {
	w.T.Helper()
	return w.Run("as-dev", script)
}

// MustAsDev is like AsDev, but fails the test if the script fails.
func (w *Workstation) MustAsDev(script string) string {
	w.T.Helper()
	return w.Must("as-dev", script)
}

// AsRoot runs a shell script in WorkDir, with a podman that root can use.
func (w *Workstation) AsRoot(script string) string {
	w.T.Helper()
	w.Sh(podmanRecipe.files["/usr/local/sbin/writable-cgroups"])
	return w.Must("systemd-run", "--quiet", "--pipe", "--wait", "--collect", "--uid=root", "--property=Delegate=yes",
		"--working-directory="+WorkDir, "--setenv=STORAGE_DRIVER=overlay", "sh", "-ec", script)
}

// MinimalDebian returns a tree from debootstrap that is like Debian's official image: it has no systemd, starts no service
// of a package, and keeps no download. Its only source is the mirror of ImportDebian.
func MinimalDebian() (string, error) {
	const likeOfficial = `apt-get clean; rm -rf /var/lib/apt/lists/*
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod 755 /usr/sbin/policy-rc.d
echo 'APT::Update::Post-Invoke { "rm -f /var/cache/apt/archives/*.deb"; }; Dir::Cache::pkgcache "";' >/etc/apt/apt.conf.d/docker-clean
echo 'Acquire::GzipIndexes "true";' >/etc/apt/apt.conf.d/docker-gzip-indexes
echo 'Acquire::Languages "none";' >/etc/apt/apt.conf.d/docker-no-languages
rm /etc/apt/sources.list; printf 'Types: deb\nURIs: http://` + mirrorAddress + `/debian\nSuites: %s\nComponents: main\n' $0 >/etc/apt/sources.list.d/debian.sources`
	return CachedOver("minimal", func(_, tree string) error {
		return Unsynced(tree, func(root string) error {
			if err := harness.Quiet(exec.Command("debootstrap", "--variant=minbase", Suite, root, firstMirror())); err != nil {
				return err
			}
			return InTree(root)("sh", "-ec", likeOfficial, Suite)
		})
	}, likeOfficial)
}

const mirrorAddress = WorkstationAddress + ":3142"

func firstMirror() string { return slices.Concat(OwnMirrors(), UsualMirror())[0] }

// ImportDebian gives dev the image DebianImage of MinimalDebian, and serves all of Debian's archive to its containers.
func (w *Workstation) ImportDebian() {
	w.T.Helper()
	tree, err := MinimalDebian()
	w.Check(err)
	mirror, err := url.Parse(firstMirror())
	w.Check(err)
	w.serveMirror(http.StripPrefix("/debian", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(mirror) }}))
	w.importTar("-C", tree, ".")
}

// ImportBaseTree is a quicker ImportDebian: the image is the tree of all test hosts, and the mirror is their small archive.
func (w *Workstation) ImportBaseTree() {
	w.T.Helper()
	w.importBaseTree(BaseTree)
}

// ImportBaseTreeWithServers is ImportBaseTree with the larger archive of ServerHost.
func (w *Workstation) ImportBaseTreeWithServers() {
	w.T.Helper()
	w.importBaseTree(serverTree)
}

func (w *Workstation) importBaseTree(treeWithArchive func() (string, error)) {
	w.T.Helper()
	tree, err := BaseTree()
	w.Check(err)
	archive, err := treeWithArchive()
	w.Check(err)
	w.serveMirror(http.FileServer(http.Dir(filepath.Join(archive, "srv/repo"))))
	dir := w.T.TempDir()
	w.Check(os.WriteFile(filepath.Join(dir, "source"), []byte("deb [trusted=yes] http://"+mirrorAddress+" ./\n"), 0o644))
	w.importTar("--exclude=./srv/repo", "--exclude=./etc/apt/sources.list", "--transform=s,^source$,./etc/apt/sources.list,", "-C", tree, ".", "-C", dir, "source")
}

func (w *Workstation) serveMirror(mirror http.Handler) {
	w.T.Helper()
	w.ServerAt(mirrorAddress, func(out http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".deb") {
			w.Downloads.Add(1)
		}
		mirror.ServeHTTP(out, r)
	}).Start()
}

// ImageFile is the tar file from which DebianImage was imported.
const ImageFile = "/srv/debian.tar"

func (w *Workstation) importTar(tarArgs ...string) {
	w.T.Helper()
	w.Check(harness.Quiet(exec.Command("tar", append([]string{"--numeric-owner", "--exclude=./dev/*", "-cf", w.Inside(ImageFile)}, tarArgs...)...)))
	w.MustAsDev("podman import --quiet " + ImageFile + " " + DebianImage + " 2>&1")
}

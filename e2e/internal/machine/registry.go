package machine

import (
	"fmt"
	"testing"
)

// Registry is the address of the image registry on a host of BootRegistry. Docker needs no TLS for it.
const Registry = "localhost:5000"

const registryConfig = "/etc/docker/registry/config.yml"

// StandIn is the image that such a host has in its registry, and not yet in docker. PushImage describes it.
const StandIn = Registry + "/app:1"

// standInProgram logs its start to /data, if that exists. It then serves the files /version and /conf/*, and the variable WORD,
// as they were at its start. With the version "broken" or the word "crash", it exits.
//
// The version "schema-N" first migrates /data/schema to N, which takes MIGRATION_SECONDS, and refuses newer or half-migrated data.
// "schema-N-halfway" exits in the middle of its migration, and "schema-N-broken" after it.
const standInProgram = `#!/bin/sh
trap 'exit 0' TERM
[ ! -d /data ] || echo started >>/data/starts
page=$(cat /version /conf/* 2>/dev/null; echo "$WORD")
case $page in schema-*)
  want=${page#schema-}; want=${want%%[!0-9]*}; have=$(cat /data/schema 2>/dev/null || echo 0)
  [ "${have%-half}" -le "$want" ] || { echo "cannot start: the data has the newer schema $have" >&2; exit 1; }
  if [ "$have" != "$want" ]; then
    echo "$want-half" >/data/schema
    sleep "${MIGRATION_SECONDS:-0}" & wait
    case $page in *halfway*) echo "the migration failed" >&2; exit 1 ;; esac
    echo "$want" >/data/schema
  fi ;;
esac
case $page in *broken* | *crash*) echo "cannot start: bad input" >&2; exit 1 ;; esac
mkdir -p /www
echo $page >/www/index.html
httpd -f -p 80 -h /www &
wait
`

// BootRegistry boots a host where docker and Debian's registry run, and compose is installed.
func BootRegistry(t testing.TB) *Machine {
	t.Helper()
	m := BootPodman(t)
	m.Write(registryConfig, "version: 0.1\nstorage: {filesystem: {rootdirectory: /srv/repo/registry}}\nhttp: {addr: \":5000\"}\n")
	m.Write("/srv/repo/standin/start", standInProgram)
	m.Sh(`install -d -o docker-registry /srv/repo/registry
systemctl enable --quiet --now docker docker-registry
cd /srv/repo/standin; chmod 755 start; mkdir bin; cp /bin/busybox bin
for program in sh cat mkdir httpd sleep test true false wget; do ln -s busybox bin/$program; done`)
	m.PushImage(StandIn, "one")
	return m
}

// PushImage builds a small image whose web server answers with a version, and pushes it to the registry.
// Docker's own images and tags stay as they were.
func (m *Machine) PushImage(name, version string) {
	m.T.Helper()
	m.Sh(fmt.Sprintf(`name=%s; cd /srv/repo/standin; echo %s >version
tar -cf - . | podman import --quiet --change 'CMD ["/start"]' --change 'ENV PATH=/bin' - localhost/standin
podman push --quiet --tls-verify=false --format v2s2 localhost/standin $name; podman rmi localhost/standin`, name, version))
}

// ExamplePackages are the packages that the examples install, beside those in every host's archive, and the registry.
var ExamplePackages = []string{
	"docker.io", "docker-compose", "docker-registry", "podman", "postgresql", "nginx", "certbot", "python3-venv", "python3-psycopg2",
	"curl", "unattended-upgrades", "kmod", "restic",
}

// BootWithoutEngines boots a host that has ExamplePackages in its archive, and no engine or compose installed. It has only
// the registry with StandIn, and the settings that engines need inside a test's machine.
func BootWithoutEngines(t testing.TB) *Machine {
	t.Helper()
	source := BootRegistry(t)
	m := HostWithArchive(t, ExamplePackages, AllowKeyrings)
	for name, text := range podmanRecipe.files {
		m.Write(name, text)
	}
	m.Write("/etc/containers/registries.conf.d/test.conf", fmt.Sprintf("[[registry]]\nlocation = %q\ninsecure = true\n", Registry))
	m.Sh("sh /usr/local/sbin/writable-cgroups; apt-get install --yes --no-install-recommends docker-registry 2>&1")
	m.Write(registryConfig, source.Read(registryConfig))
	m.CopyTree(source.Inside("/srv/repo/registry"), "/srv/repo/registry")
	source.Cut()
	m.Sh("chown -R docker-registry /srv/repo/registry; systemctl restart docker-registry")
	return m
}

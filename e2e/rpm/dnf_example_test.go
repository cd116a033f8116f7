package rpm

import (
	"path"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// nginxSpec packs Debian's nginx as Enterprise Linux lays it out.
const nginxSpec = `Name: %{n}
Version: %{v}
Release: 1%{?dist}
Summary: Debian's nginx
License: BSD
AutoReqProv: no
%define debug_package %{nil}
%define _binaries_in_noarch_packages_terminate_build 0
%define _build_id_links none
%description
%install
cd %{buildroot}; mkdir -p etc/nginx/conf.d usr/sbin usr/lib/systemd/system var/lib/nginx var/log/nginx
install /root/nginx usr/sbin/nginx
echo 'user nginx; pid /run/nginx.pid; events {} http { include /etc/nginx/conf.d/*.conf; }' >etc/nginx/nginx.conf
cat >usr/lib/systemd/system/nginx.service <<'END'
[Service]
Type=forking
PIDFile=/run/nginx.pid
ExecStartPre=/usr/sbin/nginx -t
ExecStart=/usr/sbin/nginx
ExecReload=/usr/sbin/nginx -s reload
[Install]
WantedBy=multi-user.target
END
%pre
getent passwd nginx >/dev/null || useradd -r -d /var/lib/nginx -s /sbin/nologin nginx
%preun
if [ $1 -eq 0 ]; then systemctl --no-reload disable --now nginx.service || :; fi
%files
%dir /etc/nginx
%dir /etc/nginx/conf.d
%config(noreplace) /etc/nginx/nginx.conf
/usr/sbin/nginx
/usr/lib/systemd/system/nginx.service
/var/lib/nginx
/var/log/nginx
`

func TestOneExampleAppliesWithAptAndWithDnfAndATypoIsRolledBackOnBoth(t *testing.T) {
	t.Parallel()
	debian := machine.Boot(t)
	wantText(debian, failingText(debian, 1, `dnf "nginx" {}`), "Declare the package with the kind apt")
	applyExampleAndATypo(debian, "apt:nginx", "debian")

	files := map[string]string{"/root/nginx": debian.Read("/usr/sbin/nginx")}
	if machine.Suite == "bullseye" { // the hosts with rpm are newer, and lack these libraries of its nginx
		for library := range strings.FieldsSeq(debian.Sh(`realpath $(ldd /usr/sbin/nginx | grep -oE '/\S*/lib(pcre|ssl|crypto)\.\S*')`)) {
			files["/usr/local/lib/"+path.Base(library)] = debian.Read(library)
		}
	}
	debian.Cut()
	machine.OnEachRPMHost(t, func(t *testing.T, m *machine.Machine) {
		for name, content := range files {
			m.Write(name, content)
		}
		m.Must("ldconfig")
		testExampleWithDnf(t, m)
	})
}

func testExampleWithDnf(t *testing.T, m *machine.Machine) {
	m.BuildRPM("nginx", "1.22", nginxSpec)
	m.Publish("nginx-1.22")
	found := promised(m)
	dir := applyExampleAndATypo(m, "dnf:nginx", "almalinux")
	t.Log(m.Golem(0, "destroy", "--auto-approve", dir).Stdout)
	wantAsFound(m, "after destroy", found)
	m.Is("nginx.service inactive")
	if m.Exists("/etc/nginx") {
		t.Errorf("/etc/nginx stays:\n%s", m.Must("find", "/etc/nginx"))
	}
}

func applyExampleAndATypo(m *machine.Machine, key, system string) (dir string) {
	m.T.Helper()
	dir = m.Example("apt-or-dnf")
	wantText(m, m.Golem(0, "apply", "--auto-approve", dir).Stdout, key+" install")
	m.Golem(0, "plan", "--detailed-exitcode", dir)
	const site = "/etc/nginx/conf.d/hello.conf"
	good := m.Read(site)
	m.Write(dir+"/scroll.hcl", strings.Replace(m.Read(dir+"/scroll.hcl"), "listen ", "lisen ", 1))
	wantText(m, m.Golem(3, "apply", "--auto-approve", dir).Stdout, "rolled back", `unknown directive "lisen"`)
	m.Holds(site, good)
	wantText(m, m.Page(8080), "Hello from "+system)
	return dir
}

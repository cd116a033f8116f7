package rpm

import (
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// agentBody is a service that answers with its version and that of its Node.js.
const agentBody = `Requires: nodejs
%description
%install
cd %{buildroot}; mkdir -p etc/vendor-agent opt/vendor-agent usr/lib/systemd/system
echo PORT=80 >etc/vendor-agent/agent.conf
cat >opt/vendor-agent/agent <<'END'
mkdir -p /run/agent; echo "agent %{v} on nodejs $(cat /usr/share/nodejs-version)" >/run/agent/index.html
exec python3 -m http.server --bind 127.0.0.1 --directory /run/agent "$PORT"
END
cat >usr/lib/systemd/system/vendor-agent.service <<'END'
[Service]
EnvironmentFile=/etc/vendor-agent/agent.conf
ExecStart=/bin/sh /opt/vendor-agent/agent
[Install]
WantedBy=multi-user.target
END
%preun
if [ $1 -eq 0 ]; then systemctl --no-reload disable --now vendor-agent.service || :; fi
%files
%dir /etc/vendor-agent
%config(noreplace) /etc/vendor-agent/agent.conf
/opt/vendor-agent
/usr/lib/systemd/system/vendor-agent.service
`

const nodejsBody = `%description
%install
mkdir -p %{buildroot}/usr/share; echo %{v} >%{buildroot}/usr/share/nodejs-version
%files
/usr/share/nodejs-version
`

// versionlockBody takes Debian's plugin off the host, and packs it as Enterprise Linux does.
const versionlockBody = `%description
%install
cd %{buildroot}; mkdir -p etc/dnf/plugins usr/lib/python3/dist-packages/dnf-plugins
mv /etc/dnf/plugins/versionlock.* etc/dnf/plugins
mv /usr/lib/python3/dist-packages/dnf-plugins/versionlock.py usr/lib/python3/dist-packages/dnf-plugins
%files
%config(noreplace) /etc/dnf/plugins/versionlock.*
/usr/lib/python3/dist-packages/dnf-plugins/versionlock.py
`

func TestTheFirstScrollOfEnterpriseLinuxServesAndLeavesTheHostAsFound(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testFirstScroll)
}

func testFirstScroll(t *testing.T, m *machine.Machine) {
	dir := m.Example("enterprise-linux")
	m.Write(dir+"/RPM-GPG-KEY-vendor", newVendorKey(m))
	major := strings.TrimSpace(m.Sh(`. /etc/os-release; echo ${VERSION_ID%.*}`))
	nodejs := publishAgent(m, major)
	m.Sh(`mkdir /opt/vendor-agent /etc/vendor-agent
echo 'echo hand-made' >/opt/vendor-agent/agent; echo PORT=81 >/etc/vendor-agent/agent.conf; chmod 600 /etc/vendor-agent/agent.conf
printf '[Service]\nExecStart=/bin/sh /opt/vendor-agent/agent\n[Install]\nWantedBy=multi-user.target\n' >/usr/lib/systemd/system/vendor-agent.service
systemctl daemon-reload`)
	state := func() string {
		return dnfState(m, "/opt", "/etc/vendor-agent", "/usr/lib/systemd/system/vendor-agent.*", "/etc/yum.repos.d", "/etc/pki/rpm-gpg", "/etc/dnf/plugins")
	}
	found := state()
	const mirror = "--var=mirror=file:///srv/vendor"

	output := m.Golem(0, "apply", "--auto-approve", mirror, dir).Stdout
	t.Log(output)
	wantText(m, output, "known during the run")
	wantText(m, m.Page(8080), "agent 1.1 on nodejs "+nodejs)
	m.Golem(0, "plan", "--detailed-exitcode", mirror, dir)

	t.Log("The lock holds for dnf by hand, and the README's step lifts it.")
	m.Must("dnf", "-qy", "upgrade")
	m.Must("rpm", "-q", "vendor-agent-1.1")
	next := strings.NewReplacer("vendor-agent-0:1.*", "vendor-agent-0:2.*", `dnf "vendor-agent" {}`, `dnf "vendor-agent" { version = "2.*" }`)
	m.Write(dir+"/scroll.hcl", next.Replace(m.Read(dir+"/scroll.hcl")))
	t.Log(m.Golem(0, "apply", "--auto-approve", mirror, dir).Stdout)
	wantText(m, m.Page(8080), "agent 2.0 on nodejs "+nodejs)

	if nodejs == "20" {
		t.Log("Node.js follows a new stream.")
		m.Write(dir+"/scroll.hcl", strings.Replace(m.Read(dir+"/scroll.hcl"), "? 20 :", "? 22 :", 1))
		t.Log(m.Golem(0, "apply", "--auto-approve", mirror, dir).Stdout)
		wantText(m, m.Page(8080), "agent 2.0 on nodejs 22")
	}

	t.Log(m.Golem(0, "destroy", "--auto-approve", dir).Stdout)
	if now := state(); now != found {
		t.Errorf("after destroy, the host has\n%s\nand not\n%s", now, found)
	}
	m.Is("vendor-agent.service inactive")
}

// publishAgent fills the host's own repository and the vendor's. It returns the version of Node.js that the example must get.
func publishAgent(m *machine.Machine, major string) (nodejs string) {
	m.T.Helper()
	system := repository{dir: "/srv/appstream", builds: []build{{name: "python3-dnf-plugin-versionlock", version: "4", body: versionlockBody}}}
	if nodejs = "22"; major == "10" {
		system.builds = append(system.builds, build{name: "nodejs", version: nodejs, body: nodejsBody})
	} else {
		nodejs = "20"
		for _, version := range []string{"16", "20", "22"} {
			system.builds = append(system.builds, build{name: "nodejs", version: version, body: nodejsBody, isStream: version != "16"})
		}
	}
	system.publish(m)
	m.Must("sed", "-i", "s|/srv/repo|"+system.dir+"|", "/etc/yum.repos.d/toys.repo")
	vendor := repository{dir: "/srv/vendor/el" + major, isVendors: true}
	for _, version := range []string{"1.0", "1.1", "2.0"} {
		vendor.builds = append(vendor.builds, build{name: "vendor-agent", version: version, body: agentBody, hasMD5: true})
	}
	vendor.publish(m)
	return nodejs
}

package rpm

import (
	"slices"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

func TestAVendorsKeysMirrorsAndRenamesStopNoPatchAndNoUndoOnEitherHost(t *testing.T) {
	t.Parallel()
	machine.OnEachRPMHost(t, testVendors)
}

func testVendors(_ *testing.T, m *machine.Machine) {
	const keyFile, tool = "/etc/pki/rpm-gpg/KEY-vendor-", "\ndnf \"tool\" {}\n"
	fingerprint := toyKey(m)
	m.BuildRPM("tool", "1", toySpec(""))
	m.BuildRPM("vend", "1", toySpec(""))
	m.BuildRPM("vend", "2", toySpec(""))
	m.BuildRPM("watcher", "1", toySpec("")+"%filetriggerin -- /usr/share/toys\nexit 1\n%transfiletriggerin -- /usr/share/toys\nexit 1\n")
	toySign(m, "tool-1")
	m.Sh("mkdir -p /srv/more; mv /srv/rpms/tool-1.rpm /srv/more; createrepo_c -q /srv/more")
	m.Publish("vend-1", "vend-2", "watcher-1", "oldtool-1.0", "shop-doc-1.0")
	serveRepositoryByHTTP(m)
	m.Must("dnf", "-qy", "install", "vend-1")
	release := strings.TrimSpace(m.Sh(`. /etc/os-release; echo ${VERSION_ID%.*}`))
	m.Write(machine.Site+"/key.asc", m.Read("/root/vendor.asc"))
	vendor := func(key string) string {
		m.Write(machine.Site+"/vendor.repo", "[vendor]\nname=Vendor\nbaseurl=file:///srv/more\ngpgcheck=1\ngpgkey=file://"+key+"\n")
		return hurried + `file "/etc/yum.repos.d/vendor.repo" { source = "vendor.repo" }` + "\n"
	}
	found := m.RPMs()
	wantFound := func(m *machine.Machine) {
		m.T.Helper()
		if now := m.RPMs(); !slices.Equal(now, found) {
			m.T.Fatalf("rpm lists %v, and not %v", now, found)
		}
	}

	step(m, "a key that the run writes comes and goes with its package", func(_ *testing.T, m *machine.Machine) {
		output := applyText(m, vendor(keyFile+"$releasever")+`file "`+keyFile+release+`" { source = "key.asc" }`+tool)
		wantText(m, output, "with the fingerprint "+fingerprint+", from file://"+keyFile+release)
		wantText(m, destroyText(m), "removes the signing key 0x"+fingerprint[32:])
		wantFound(m)
	})

	step(m, "a key that a command or a package brings is imported", func(_ *testing.T, m *machine.Machine) {
		key := keyFile + release
		applyText(m, vendor(keyFile+"${releasever}")+"command \"key\" {\n  run = \"cp /root/vendor.asc "+key+"\"\n  undo = \"rm "+key+"\"\n}"+tool)
		destroyText(m)
		m.BuildRPM("vendor-keys", "1", specHeader+"%description\n%install\ninstall -D /root/vendor.asc %{buildroot}"+key+"\n%files\n"+key+"\n")
		m.Publish("vend-1", "vend-2", "watcher-1", "oldtool-1.0", "shop-doc-1.0", "vendor-keys-1")
		output := applyText(m, vendor(key)+"dnf \"vendor-keys\" { recommends = false }"+tool)
		wantText(m, output, "signing key known during the run, after dnf:vendor-keys")
		destroyText(m)
		wantFound(m)
	})

	step(m, "a key that cannot be read is named with its expanded path", func(_ *testing.T, m *machine.Machine) {
		m.Write(keyFile+"page-"+release, "<html>Not found</html>\n")
		for _, key := range []string{keyFile, keyFile + "page-"} {
			output := failingText(m, 3, vendor(key+"$releasever")+tool)
			wantText(m, output, "The signing key file://"+key+release+" cannot be read", "signature of tool: the signing key file://"+key+release)
		}
	})

	step(m, "dnf's own variables and rpm's demand for signatures count", func(_ *testing.T, m *machine.Machine) {
		defer m.Write("/etc/dnf/dnf.conf", m.Read("/etc/dnf/dnf.conf"))
		defer m.Sh("rm /etc/rpm/macros.toys")
		m.Sh(`mkdir -p /root/vars; echo vendor >/root/vars/owner; echo varsdir=/root/vars >>/etc/dnf/dnf.conf
echo '%_pkgverify_level signature' >/etc/rpm/macros.toys`)
		m.Declare(vendor("/root/$owner.asc\ngpgcheck=0") + tool)
		wantText(m, m.Plan(), "with the fingerprint "+fingerprint+", from file:///root/vendor.asc")
	})

	step(m, "a new package that cannot be had fails its leaf", func(_ *testing.T, m *machine.Machine) {
		m.Sh("rm /srv/repo/oldtool-1.0.rpm")
		wantText(m, failingText(m, 3, hurried+besideAFile(`dnf "oldtool" {}`, "lacking")), "The plan may not name all files", "download the packages: ")
	})

	step(m, "the real keys are named as rpm lists them", func(t *testing.T, m *machine.Machine) {
		if !m.Exists(machine.RealKeys) {
			t.Log("Only Debian 13 has the real keys.")
			return
		}
		keys := []string{"alma/RPM-GPG-KEY-AlmaLinux-8", "rocky/RPM-GPG-KEY-Rocky-9", "epel/RPM-GPG-KEY-EPEL-$releasever"}
		m.Declare(vendor(machine.RealKeys+"/"+strings.Join(keys, " file://"+machine.RealKeys+"/")) + tool)
		wantText(m, m.Plan(), "key 0x3ABB34F8 of AlmaLinux", "key 0x350D275D of Rocky", "key 0xE37ED158 of Fedora (epel10)")
	})

	step(m, "another package's trigger fails", func(_ *testing.T, m *machine.Machine) {
		m.Sh("dnf -qy install watcher 2>&1")
		wantText(m, applyText(m, `dnf "shop-doc" {}`), "a trigger had failed", "triggerin(watcher-1-1.el9.noarch)")
		m.Must("rpm", "-e", "watcher", "shop-doc")
	})

	step(m, "a package that an upgrade has renamed goes", func(_ *testing.T, m *machine.Machine) {
		const oldtool = `dnf "oldtool" {}`
		m.Publish("oldtool-1.0", "newtool-2.0")
		applyText(m, oldtool)
		m.Sh("dnf -qy upgrade oldtool")
		wantRPMs(m, "oldtool newtool", "newtool-2.0")
		m.Apply()
		wantText(m, destroyText(m), "it has replaced oldtool, which golem installed")
		wantFound(m)
		applyText(m, oldtool)
		m.Sh("dnf -qy install newtool")
		destroyText(m)
		wantRPMs(m, "oldtool newtool", "newtool-2.0")
	})

	step(m, "an old version that cannot be had stops no upgrade", func(_ *testing.T, m *machine.Machine) {
		const latest, lost = `dnf "vend" { version = "latest" }`, "no repository has vend 1-1.el9 now"
		m.Sh("cp /srv/rpms/vend-1.rpm /root")
		m.BuildRPM("vend", "1", toySpec("Provides: rebuilt"))
		toySign(m, "vend-1")
		m.Publish("vend-1", "vend-2")
		m.Declare(latest)
		wantText(m, machine.PlanSection(m.Plan(), "Cannot be undone"), lost)
		m.Sh("cp /root/vend-1.rpm /srv/rpms")
		m.Publish("vend-1", "vend-2")
		m.Sh("rm /srv/repo/vend-1.rpm")
		wantText(m, machine.PlanSection(applyText(m, latest), "Cannot be undone"), lost)
		wantRPMs(m, "vend", "vend-2")

		m.Sh("rpm -U --oldpackage /root/vend-1.rpm")
		wantText(m, applyText(m, "command \"first\" { run = \"true\" }\n"+latest), "known during the run", "Cannot be undone: "+lost)
		wantRPMs(m, "vend", "vend-2")
	})
}

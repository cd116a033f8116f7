package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// wantRenewed wants certbot's timer to renew the certificates of these names, and no others.
func wantRenewed(m *machine.Machine, names ...string) {
	m.T.Helper()
	harness.Says(m.T, m.Sh("systemctl start certbot; cd /etc/letsencrypt/renewal; echo [ *.conf ]"),
		"[ golem-"+strings.Join(names, ".conf golem-")+".conf ]")
}

// whileVisited fails if a visitor of a domain gets no page, or no trusted certificate, during some work.
func whileVisited(m *machine.Machine, domain string, work func()) {
	m.T.Helper()
	m.Sh(": >/run/visits; touch /run/visiting")
	// nginx closes a connection that has sent no request yet when it reloads. Browsers then ask again.
	visit := "curl -fsS --cacert " + pebbleRoot + " https://" + domain
	visitor := m.Start("sh", "-c", "while [ -e /run/visiting ]; do "+visit+" 2>/dev/null || "+visit+"; sleep .3; done >>/run/visits 2>&1")
	work()
	m.Must("rm", "/run/visiting")
	m.Check(visitor.Wait())
	if visits := m.Read("/run/visits"); visits == "" || strings.ReplaceAll(visits, "the page\n", "") != "" {
		m.T.Errorf("the visitor got:\n%s", visits)
	}
}

func TestACertificateInItsSecondMonth(t *testing.T) {
	m := bootWhole(t)
	preparePebble(m, "a.test", "b.test", "c.test")
	startPebble(m)
	m.Write("/srv/www/index.html", "the page\n")
	label := "tls"
	declare := func(domains string, more ...string) {
		m.Declare(shortWaits + use(m, label, "certificate", "domains = "+domains, byPebble) +
			use(m, label+"-site", "site", append(more, "domains = "+domains, `root = "/srv/www"`, "certificate = scroll."+label+".files")...))
	}
	servesTheRenewalOf := func(name string) {
		issued := served(m, "b.test")
		renew(m, name)
		m.Until("nginx serves the renewed certificate", func() bool { return served(m, "b.test") != issued })
		m.Sh("sed -i /^renew_before_expiry/d /etc/letsencrypt/renewal/*")
	}

	siteRule(t, m, "a host of the released modules keeps its certificate", func(t *testing.T) {
		const released = "245d7e80"
		machine.NeedCommit(t, released)
		archive, err := machine.OfHistory("archive", machine.ModulesOf(released), "site", "certificate").Output()
		m.Check(err)
		m.Write("/root/released.tar", string(archive))
		declare(`["a.test", "b.test"]`)
		m.Sh("cd " + machine.Site + "/modules; rm -r site certificate; tar -xf /root/released.tar")
		m.Apply()
		issued, pid := served(m, "b.test"), m.PID("nginx")
		declare(`["a.test", "b.test"]`)
		whileVisited(m, "b.test", func() { m.Apply() })
		m.Settled()
		m.Golem(0, "check")
		harness.Says(t, served(m, "b.test")+m.PID("nginx"), issued+pid)
		wantOrders(m, 1)
	})
	siteRule(t, m, "renamed blocks change nothing", func(t *testing.T) {
		const traces = "find /etc/certificates /etc/letsencrypt /etc/nginx -printf '%p %C@\n'; systemctl show -p ExecReload nginx"
		before := m.Sh(traces)
		label = "renamed"
		declare(`["a.test", "b.test"]`)
		if said := m.Apply().Stdout; strings.Contains(said, "undo") {
			t.Errorf("the run speaks of an undo:\n%s", said)
		}
		harness.Says(t, m.Sh(traces), before)
	})
	siteRule(t, m, "dropping the first domain takes nothing down", func(*testing.T) {
		declare(`["b.test"]`)
		whileVisited(m, "b.test", func() { m.Apply() })
		wantRenewed(m, "b.test")
	})
	siteRule(t, m, "after a failed order the site has its certificate, which is renewed", func(t *testing.T) {
		issued := served(m, "b.test")
		declare(`["unknown.test", "b.test"]`)
		whileVisited(m, "b.test", func() { m.ApplyFails(3) })
		harness.Says(t, served(m, "b.test"), issued)
		failsCheck(m, "the certificate is for b.test instead")
		servesTheRenewalOf("b.test")
	})
	siteRule(t, m, "the certificate of a site that was rolled back is renewed until the site leaves it", func(t *testing.T) {
		declare(`["c.test", "b.test"]`, `extra = "typo on;"`)
		harness.Says(t, m.ApplyFails(3), `unknown directive "typo"`)
		servesTheRenewalOf("b.test")
		declare(`["c.test", "b.test"]`)
		m.Apply()
		serves(m, "b.test", "DNS:c.test")
		wantRenewed(m, "c.test")
	})
	siteRule(t, m, "an earlier name does not bring its retired certificate back", func(t *testing.T) {
		issued := served(m, "b.test")
		declare(`["unknown.test", "b.test"]`)
		m.ApplyFails(3)
		harness.Says(t, served(m, "b.test"), issued)
		m.Golem(0, "rollback", "--auto-approve")
		declare(`["c.test", "b.test"]`)
		m.Settled()
		wantRenewed(m, "c.test")
	})
	siteRule(t, m, "a certificate with few days left fails the check, and an apply renews it", func(*testing.T) {
		m.Golem(0, "check")
		m.Sh(`cd $(mktemp -d); touch index; current=/etc/certificates/c.test/current
printf '[ca]\ndefault_ca=ca\ndatabase=index\nserial=serial\npolicy=any\ncopy_extensions=copy\n[any]\ncommonName=supplied\n' >ca.conf
openssl req -new -key $current/privkey.pem -subj /CN=old -addext subjectAltName=DNS:b.test,DNS:c.test -out request
openssl ca -batch -notext -config ca.conf -selfsign -keyfile $current/privkey.pem -in request -outdir . -md sha256 -create_serial \
	-startdate $(date -ud '-80 days' +%y%m%d%H%M%SZ) -days 10 -out $current/fullchain.pem 2>&1`)
		failsCheck(m, "valid only until")
		m.Apply()
		m.Golem(0, "check")
	})
	siteRule(t, m, "a failed renewal fails the check and no apply", func(*testing.T) {
		m.Sh("systemctl stop pebble; sed -i '1i renew_before_expiry = 100 years' /etc/letsencrypt/renewal/*.conf; ! systemctl start certbot 2>&1")
		failsCheck(m, "the last renewal failed")
		m.Must("rm", "/etc/letsencrypt/renewal-hooks/deploy/golem-c.test") // so that the check's leaf has work
		m.Apply()
	})
	siteRule(t, m, "destroy stops each renewal", func(t *testing.T) {
		m.Destroy()
		harness.Says(t, m.Sh("cd /etc/letsencrypt/renewal; echo [ *.conf ]"), "[ *.conf ]")
	})
}

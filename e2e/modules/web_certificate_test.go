package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// renew makes certbot's timer find a certificate due, and runs its service.
func renew(m *machine.Machine, name string) {
	m.T.Helper()
	m.Sh("sed -i '1i renew_before_expiry = 100 years' /etc/letsencrypt/renewal/golem-" + name + ".conf; systemctl start certbot.service")
}

func TestAnACMEServerThatIsAwayOrRefusesStopsOnlyTheOrder(t *testing.T) {
	m := bootWhole(t)
	preparePebble(m, "shop.test", "www.shop.test")
	m.Write("/srv/www/index.html", "the page\n")
	declare := func(label, domains string) {
		m.Declare(use(m, label, "certificate", "domains = "+domains, byPebble) +
			use(m, "site", "site", `domains = ["shop.test"]`, `root = "/srv/www"`, "certificate = scroll."+label+".files"))
	}
	declare("tls", `["shop.test"]`)
	harness.SaysAll(t, m.ApplyFails(3), "tls/order", "Connection refused")
	answers(m, 443, "shop.test", "/", "the page")
	serves(m, "shop.test", "issuer=CN=shop.test")

	startPebble(m)
	m.Apply()
	m.Settled()
	serves(m, "shop.test", "Pebble Intermediate")
	wantOrders(m, 1)
	issued := served(m, "shop.test")

	// No name server knows the new domain, so the server refuses it.
	declare("tls", `["shop.test", "unknown.test"]`)
	for orders := 2; orders <= 5; orders++ {
		harness.SaysAll(t, m.ApplyFails(3), "tls/order", "Domain: unknown.test")
		wantOrders(m, orders)
	}
	harness.Says(t, m.ApplyFails(3), "four orders failed in the last hour")
	wantOrders(m, 5)
	harness.Says(t, served(m, "shop.test"), issued)
	if !m.Exists("/etc/letsencrypt/renewal/golem-shop.test.conf") {
		t.Error("the certificate in use is no longer renewed")
	}

	// Neither the old domains, nor another label, nor a destroy costs an order.
	declare("tls", `["shop.test"]`)
	m.Apply()
	declare("renamed", `["shop.test"]`)
	m.Apply()
	m.Settled()
	m.Destroy()
	m.Apply()
	serves(m, "shop.test", issued)
	wantOrders(m, 5)

	m.Sh("rm /var/lib/letsencrypt/golem-shop.test.failures")
	declare("renamed", `["shop.test", "www.shop.test"]`)
	m.Apply()
	serves(m, "shop.test", "DNS:www.shop.test")
	wantOrders(m, 6)
}

func TestAStandaloneCertificateReloadsItsUnitsAndIsRenewedOnlyWhileDeclared(t *testing.T) {
	m := bootWhole(t)
	preparePebble(m, "mail.test", "chat.test")
	startPebble(m)
	m.Unit("mail.service", machine.Sleeper)
	m.Must("systemctl", "start", "mail")
	certificate := func(name string, more ...string) string {
		return use(m, name, "certificate", append(more, `domains = ["`+name+`.test"]`, `challenge = "standalone"`, `reload = ["`+name+`"]`)...)
	}
	reloads := func() int { return strings.Count(m.Read("/run/mail.reloads"), "reloaded") }
	m.Declare(certificate("mail", byPebble, `email = "admin@mail.test"`) + certificate("chat", byPebble))
	m.Apply()
	m.Settled()
	m.Has("nginx-")
	const chain = "/etc/certificates/mail.test/current/fullchain.pem"
	m.Must("openssl", "verify", "-CAfile", pebbleRoot, "-untrusted", chain, chain)

	before := reloads()
	renew(m, "mail.test")
	wantOrders(m, 3)
	if got := reloads() - before; got != 1 {
		t.Errorf("a renewal reloaded the unit %d times", got)
	}
	m.Settled()

	m.Declare(certificate("mail") + certificate("chat", byPebble))
	m.Apply()
	m.Settled()
	harness.Says(t, m.Must("openssl", "x509", "-noout", "-issuer", "-in", chain), "mail.test")
	m.Is("certbot.timer active")
	m.Must("certbot", "renew", "--quiet", "--force-renewal", "--no-random-sleep-on-renew")
	wantOrders(m, 4) // only chat's
}

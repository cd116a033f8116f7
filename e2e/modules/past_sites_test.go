package modules

import (
	"archive/zip"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestSitesOnAHostWithAPast(t *testing.T) {
	t.Parallel()
	h := machine.BootWithPast(t)
	h.Write("/srv/staging/index.html", "the staging site\n")
	h.Write("/var/www/html/index.html", "the bought site\n")
	rule := func(name string, test func(*testing.T, *machine.HostWithPast)) {
		siteRule(t, h.Machine, name, func(t *testing.T) {
			h.Sh("rm -rf " + machine.Site)
			h.AddModules("site", "certificate")
			test(t, h)
			h.Destroyed()
			h.StillWorks("after the destroy")
		})
	}
	rule("ASiteTakesOnlyItsOwnNames", testOwnNames)
	rule("ABoughtCertificateIsServedAndWatched", testBoughtCertificate)
	rule("PasswordsAndNetworksSpareOnlyHealthAndChallenges", testAccess)
	rule("ABrokenNginxGetsOneMessageAndGoesOn", testBrokenNginx)
	rule("AnUpdateKeepsTheDefaultServerOfTheOldCopy", testUpdatedDefaultServer)
}

// visit returns the answer that the client outside gets. The last argument of curl is a URL.
func visit(h *machine.HostWithPast, arguments ...string) string {
	h.T.Helper()
	a := h.Outside.Run(append([]string{"curl", "-sSikv", "--connect-to", "::" + machine.HostAddress + ":"}, arguments...)...)
	return a.Stdout + a.Stderr
}

// awaitPage waits until the answer of visit has a text: a reload takes a moment.
func awaitPage(h *machine.HostWithPast, want string, arguments ...string) {
	h.T.Helper()
	h.Until(fmt.Sprint(arguments, " says ", want), func() bool { return strings.Contains(visit(h, arguments...), want) })
}

// stagingSite is a scroll with a site and its self-signed certificate.
func stagingSite(inputs ...string) string {
	const domains = `domains = ["staging.test"]`
	return hurried + useModule("certificate", domains) + useModule("site", append(inputs, domains, `root = "/srv/staging"`)...)
}

const withOwnCertificate = "certificate = scroll.certificate.files"

func testOwnNames(t *testing.T, h *machine.HostWithPast) {
	ordered := useModule("certificate", `domains = ["staging.test"]`, `acme = "https://127.0.0.1:14000/dir"`)
	h.Declare(ordered)
	harness.Says(t, oneLine(h.Plan()), "sites-enabled/wiki listens only on IPv4")

	// At first the wiki is marked as the default of port 80, so only the new port moves the site's file.
	const wiki = "/etc/nginx/sites-available/wiki"
	h.Sh("sed -i 's/listen 80;/listen 80 default_server;/' " + wiki)
	h.Declare(stagingSite())
	h.Apply()
	h.Must("test", "-e", "/etc/nginx/conf.d/staging.test.conf")
	h.Declare(stagingSite(withOwnCertificate))
	h.Apply()
	h.Settled()
	h.Sh("sed -i 's/ default_server//' " + wiki + "; systemctl reload nginx")
	awaitPage(h, "the staging site", "https://staging.test")
	h.StillWorks("beside the new site")
	h.Destroy()

	h.Sh("cd /etc/nginx/sites-enabled; mv wiki zzz")
	defer h.Sh("cd /etc/nginx/sites-enabled; mv zzz wiki")
	harness.SaysAll(t, h.ApplyFails(1), "/etc/nginx/sites-enabled/zzz", "Add default_server")
	h.Declare(ordered)
	harness.SaysAll(t, h.ApplyFails(1), "/etc/nginx/sites-enabled/zzz", "Add default_server")
}

func testBoughtCertificate(t *testing.T, h *machine.HostWithPast) {
	buy := func(name string, days int) {
		h.Sh(fmt.Sprintf(`cd %s; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days %d -subj /CN=%s -keyout key -out chain.pem 2>&1
echo 'tls_key = <<END' | cat - key >key.auto.vars.hcl; echo END >>key.auto.vars.hcl`, machine.Site, days, name))
	}
	recipe := harness.Snippet(t, harness.ReadPage(t, "../../docs/modules/site.md"), "bought")
	h.Declare(hurried + recipe)
	buy("expiring", 5)
	h.Apply()
	harness.SaysAll(t, visit(h, "https://any.example.org"), "the bought site", "CN=expiring")
	harness.SaysAll(t, h.Golem(3, "status").Stdout, "the certificate of example.org lasts 14 more days", "expires on")

	buy("renewed", 365)
	h.Apply()
	harness.Says(t, visit(h, "https://example.org"), "CN=renewed")
	h.Golem(0, "status")
	h.StillWorks("after the renewal")

	h.Sh("cp " + machine.Site + "/key.auto.vars.hcl /root/renewed-key")
	buy("stranger", 365)
	h.Sh("cp /root/renewed-key " + machine.Site + "/key.auto.vars.hcl")
	harness.Says(t, h.ApplyFails(3), `"the key fits the certificate" does not hold`)
	harness.Says(t, visit(h, "https://example.org"), "CN=renewed")
	h.Must("nginx", "-tq")

	h.Sh("cd " + machine.Site + "; cp chain.pem /etc/ssl/example.org/chain.pem; cp key /etc/ssl/example.org/key.pem")
	harness.Says(t, h.Golem(3, "check").Stdout, "presents another certificate")
}

func testAccess(t *testing.T, h *machine.HostWithPast) {
	hash, err := bcrypt.GenerateFromPassword([]byte("bobs own"), bcrypt.MinCost)
	h.Check(err)
	const url, chosen = "http://staging.example.org", `pä$$ "word" #1`
	recipe := harness.Snippet(t, harness.ReadPage(t, "../../docs/modules/site.md"), "private")
	recipe = strings.Replace(recipe, "value }", fmt.Sprintf("value, bob = %q, cyd = %q, dan = \"dan:%[1]s\" }", hash, chosen), 1)
	recipe = strings.Replace(recipe, "certificate = scroll.certificate.files", `trusted_proxies = ["127.0.0.1"]`, 1)
	// The packages of nginx.org have another user than Debian's.
	h.Sh("sed -i 's/^user www-data;/user proxy;/' /etc/nginx/nginx.conf")
	defer h.Sh("sed -i 's/^user proxy;/user www-data;/' /etc/nginx/nginx.conf")
	h.Declare(hurried + recipe)
	said := h.Apply("--verbose").Stdout + h.Golem(0, "show", "--json").Stdout + h.Sh("cat /etc/nginx/golem-*")
	h.Settled()
	generated := strings.TrimSpace(h.Golem(0, "secret", "anna").Stdout)
	harness.Hides(t, generated, said)
	harness.Hides(t, chosen, said)
	harness.Says(t, h.Sh("stat -c '%a %G' /etc/nginx/golem-*"), "640 proxy")
	for _, user := range []string{"anna:" + generated, "bob:bobs own", "cyd:" + chosen, "dan:bobs own"} {
		harness.Says(t, visit(h, "--user", user, url), "the staging site")
	}
	harness.Says(t, visit(h, url), "401 Unauthorized")
	harness.Says(t, visit(h, "--user", "anna:wrong", url), "401 Unauthorized")

	fromHost := func(address, path string, flags ...string) string {
		return h.Must(append([]string{"curl", "-si", "--interface", address, "--connect-to", "::127.0.0.1:", url + path}, flags...)...)
	}
	harness.Says(t, fromHost("127.0.0.1", "/"), "403 Forbidden")
	harness.Says(t, fromHost("127.0.0.71", "/index.html"), "403 Forbidden")
	harness.Says(t, fromHost("127.0.0.1", "/", "--header", "X-Forwarded-For: 127.0.0.71"), "403 Forbidden")
	harness.Says(t, fromHost("127.0.0.71", "/", "--request", "POST"), "403 Forbidden")
	harness.Says(t, fromHost("127.0.0.71", "/"), "the staging site")

	// The health check gets past both, and so sees that the application is down.
	h.Write("/var/lib/acme-challenge/.well-known/acme-challenge/token", "the token")
	recipe = strings.NewReplacer("192.0.2.0/24", "198.51.100.7", `root        = "/srv/staging"`, `proxy = "http://127.0.0.1:9090"`).Replace(recipe)
	h.Declare(hurried + recipe)
	h.Apply()
	awaitPage(h, "403 Forbidden", "--user", "anna:"+generated, url)
	harness.Says(t, visit(h, url+"/.well-known/acme-challenge/token"), "the token")
	h.Golem(0, "check")
	h.Must("systemctl", "stop", "intranet")
	defer h.Must("systemctl", "start", "intranet")
	failsCheck(h.Machine, "502 Bad Gateway")
}

func testBrokenNginx(t *testing.T, h *machine.HostWithPast) {
	pid := h.PID("nginx.service")
	const broken = "/etc/nginx/sites-enabled/broken"
	for _, c := range []struct{ mistake, input, said string }{
		{"echo 'lisen 80;' >" + broken, withOwnCertificate, `unknown directive "lisen"`},
		{"ln -s gone " + broken, withOwnCertificate, "No such file or directory"},
		{"true", `certificate = { chain = "/etc/ssl/certs/wiki.crt", key = scroll.certificate.files.key }`, "key values mismatch"},
	} {
		h.Sh(c.mistake)
		h.Declare(stagingSite(c.input))
		said := h.Golem(3, machine.ApplySite...).Stdout
		saysOnce(h.Machine, said[strings.LastIndex(said, "\n\n"):], c.said) // the report, without the progress
		h.Sh("rm -f " + broken + "; nginx -tq")
	}
	h.StillWorks("after the mistakes")
	if h.PID("nginx.service") != pid {
		t.Error("nginx was started anew")
	}
}

func testUpdatedDefaultServer(t *testing.T, h *machine.HostWithPast) {
	copies, err := zip.OpenReader("../testdata/released/59baf30f/modules.zip")
	h.Check(err)
	defer copies.Close()
	h.Must("rm", "-r", machine.Site+"/modules")
	h.Check(os.CopyFS(h.Inside(machine.Site+"/modules"), copies))
	h.Declare(stagingSite(withOwnCertificate))
	h.Apply()
	hasTheDefault := func(plainAnswer string) {
		awaitPage(h, "421", "https://www.wiki.test")
		awaitPage(h, plainAnswer, "http://www.wiki.test")
		harness.Says(t, visit(h, "https://wiki.test"), "the wiki")
	}
	hasTheDefault("301 Moved")

	h.Must("env", "-C", machine.Site, "golem", "add", "--update", "site")
	const warning = "do not reach the server in /etc/nginx/sites-enabled/wiki"
	harness.Says(t, h.Apply().Stdout, warning)
	hasTheDefault("421 Misdirected")
	h.Settled()
	harness.Hides(t, "default_server", h.Plan())
}

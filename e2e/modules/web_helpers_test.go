package modules

import (
	"archive/zip"
	"bytes"
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/machine"
)

// use returns a scroll block for a module, and copies the module to where golem add puts it.
func use(m *machine.Machine, label, module string, inputs ...string) string {
	m.T.Helper()
	m.WantsEffect = true
	m.CopyTree(machine.ModulesDir+"/"+module, machine.Site+"/modules/"+module)
	return fmt.Sprintf("scroll %q {\nsource = \"./modules/%s\"\n%s\n}\n", label, module, strings.Join(inputs, "\n"))
}

// bootWhole boots a host that can run all modules, and has curl.
func bootWhole(t *testing.T) *machine.Machine {
	t.Helper()
	t.Parallel()
	m := machine.BootWhole(t)
	m.Sh("apt-get install -y -qq --no-install-recommends curl pebble >/dev/null 2>&1")
	return m
}

// ask sends a request for a site to the host's port, by TLS for 443, and returns the whole answer.
func ask(m *machine.Machine, port int, domain, path string) string {
	m.T.Helper()
	request := fmt.Sprintf(`printf 'GET %s HTTP/1.0\r\nHost: %s\r\n\r\n'`, path, domain)
	if port == 443 {
		return m.Run("sh", "-c", request+" | openssl s_client -quiet -connect 127.0.0.1:443 -servername "+domain).Stdout
	}
	return m.Run("bash", "-c", fmt.Sprintf("exec 3<>/dev/tcp/127.0.0.1/%d && %s >&3 && cat <&3", port, request)).Stdout
}

// answers waits until a site's answer has a text: a reload takes a moment.
func answers(m *machine.Machine, port int, domain, path, want string) {
	m.T.Helper()
	m.Until(fmt.Sprintf("%s:%d%s says %s", domain, port, path, want), func() bool { return strings.Contains(ask(m, port, domain, path), want) })
}

// served returns the issuer, the serial number and the names of the certificate that the host serves for a domain.
func served(m *machine.Machine, domain string) string {
	m.T.Helper()
	return m.Run("sh", "-c", "openssl s_client -connect 127.0.0.1:443 -servername "+domain+" </dev/null | openssl x509 -noout -nameopt RFC2253 -issuer -serial -ext subjectAltName").Stdout
}

// serves waits until that has a text.
func serves(m *machine.Machine, domain, want string) {
	m.T.Helper()
	m.Until("the certificate of "+domain+" has "+want, func() bool { return strings.Contains(served(m, domain), want) })
}

const (
	pebbleURL  = "https://127.0.0.1:14000/dir"
	byPebble   = `acme = "` + pebbleURL + `"`
	pebbleRoot = "/root/pebble/root.pem"
	// outsideACME is the name by which a proxy reaches pebble.
	outsideACME = "acme." + machine.OutsideDomain
)

// preparePebble sets Debian's ACME test server up on the host's loopback, and has the host trust it and know some domains.
func preparePebble(m *machine.Machine, domains ...string) {
	m.T.Helper()
	m.Write("/root/pebble/config.json", `{"pebble": {"listenAddress": "127.0.0.1:14000", "managementListenAddress": "127.0.0.1:15000",
"certificate": "/usr/local/share/ca-certificates/pebble.crt", "privateKey": "/root/pebble/key.pem", "httpPort": 80, "tlsPort": 443}}`)
	m.Sh(`mkdir -p /usr/local/share/ca-certificates
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -addext subjectAltName=IP:127.0.0.1,DNS:` + outsideACME + ` \
	-keyout /root/pebble/key.pem -out /usr/local/share/ca-certificates/pebble.crt 2>&1
cat /usr/local/share/ca-certificates/pebble.crt >>/etc/ssl/certs/ca-certificates.crt
echo 127.0.0.1 ` + strings.Join(domains, " ") + ` >>/etc/hosts`)
	if machine.Suite == "bullseye" { // its certbot.service waits for up to eight minutes before a renewal
		m.Unit("certbot.service.d/at-once.conf", "[Service]\nExecStart=\nExecStart=/usr/bin/certbot -q renew --no-random-sleep-on-renew\n")
	}
	m.Unit("pebble.service", `[Service]
Environment=PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0
ExecStart=/usr/bin/pebble -config /root/pebble/config.json
StandardOutput=append:/root/pebble/log
`)
}

// startPebble starts it, and saves the root of the chains that it issues.
func startPebble(m *machine.Machine) {
	m.T.Helper()
	m.Must("systemctl", "start", "pebble")
	m.Until("pebble answers", func() bool {
		return m.Run("curl", "-fsS", "--cacert", "/usr/local/share/ca-certificates/pebble.crt", "-o", pebbleRoot, "https://127.0.0.1:15000/roots/0").Code == 0
	})
}

// wantOrders wants pebble to have got so many orders.
func wantOrders(m *machine.Machine, want int) {
	m.T.Helper()
	if got := strings.Count(m.Read("/root/pebble/log"), "POST /order-plz"); got != want {
		m.T.Errorf("the ACME server got %d orders, want %d", got, want)
	}
}

// addWheel makes pip use only /srv/repo/wheels, and puts a package there whose module has its version.
func addWheel(m *machine.Machine, name, version string) {
	m.T.Helper()
	info := name + "-" + version + ".dist-info/"
	var wheel bytes.Buffer
	archive := zip.NewWriter(&wheel)
	for path, text := range map[string]string{
		name + ".py":      fmt.Sprintf("version = %q\n", version),
		info + "METADATA": "Metadata-Version: 2.1\nName: " + name + "\nVersion: " + version + "\n",
		info + "WHEEL":    "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
		info + "RECORD":   "",
	} {
		file, err := archive.Create(path)
		m.Check(err)
		_, err = file.Write([]byte(text))
		m.Check(err)
	}
	m.Check(archive.Close())
	m.Write("/srv/repo/wheels/"+name+"-"+version+"-py3-none-any.whl", wheel.String())
	m.Write("/etc/pip.conf", "[global]\nno-index = true\nfind-links = /srv/repo/wheels\n")
}

// commit writes files into a repository, which it creates if need be.
func commit(m *machine.Machine, repository string, files map[string]string) {
	m.T.Helper()
	for name, text := range files {
		m.Write(repository+"/"+name, text)
	}
	m.Sh(`command -v git >/dev/null || apt-get install -y -qq --no-install-recommends git >/dev/null 2>&1
cd ` + repository + `; git init -q 2>&1; git add .; git -c user.name=a -c user.email=a@b commit -qm next`)
}

package effect

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// serveTLSByHand has nginx, Apache, HAProxy and Postfix serve the certificate and key in /etc/ssl/private/UNIT.pem.
const serveTLSByHand = `for name in old new; do
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -keyout /root/$name.key -out /root/$name.crt 2>&1
	cat /root/$name.key /root/$name.crt >/root/$name.pem
done
dir=/etc/ssl/private
for unit in apache2 haproxy nginx postfix; do install -m 600 /root/old.pem $dir/$unit.pem; done
mkdir -p /etc/apache2; echo 'Listen 9001' >/etc/apache2/ports.conf
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o Dpkg::Options::=--force-confold apache2 haproxy 2>&1
printf '<VirtualHost *:9001>\nSSLEngine on\nSSLCertificateFile %s\n</VirtualHost>\n' $dir/apache2.pem >/etc/apache2/sites-available/tls.conf
a2enmod -q ssl; a2ensite -q tls
printf 'frontend tls\n\tbind :9002 ssl crt haproxy.pem\n' >>/etc/haproxy/haproxy.cfg
echo "server { listen 9003 ssl; ssl_certificate $dir/nginx.pem; ssl_certificate_key $dir/nginx.pem; }" >/etc/nginx/conf.d/tls.conf
postconf -e smtpd_tls_cert_file=$dir/postfix.pem smtpd_tls_key_file=$dir/postfix.pem smtpd_tls_security_level=may inet_interfaces=all
systemctl restart apache2 haproxy nginx postfix`

func TestServersWithCertificates(t *testing.T) {
	t.Parallel()
	m := machine.BootInUse(t)
	m.Sh(serveTLSByHand)
	units := []string{"apache2", "haproxy", "nginx", "postfix"}
	declareAll := func(version string, hasTriggers bool) {
		var glyphs []string
		for _, unit := range units {
			path := "/etc/ssl/private/" + unit + ".pem"
			glyphs = append(glyphs, fmt.Sprintf("file %q { content = %q }", path, m.Read("/root/"+version+".pem")))
			if hasTriggers {
				glyphs = append(glyphs, triggered(unit, "reload", path))
			}
		}
		declare(m, fullWatch, glyphs...)
	}
	serve := func(version string) {
		for _, address := range []string{"9001", "9002", "9003", "25 -starttls smtp"} {
			m.Until(address+" serves the "+version+" certificate", func() bool {
				answer := m.Run("sh", "-c", "openssl s_client -connect 127.0.0.1:"+address+" </dev/null | openssl x509 -noout -subject")
				return strings.HasSuffix(answer.Stdout, version+"\n")
			})
		}
	}

	// Without a trigger, golem reloads each server that names a replaced certificate.
	declareAll("new", false)
	harness.SaysAll(t, m.Plan(), "reload apache2", "reload haproxy", "reload nginx", "reload postfix")
	apply(m, 0).warns()
	serve("new")
	status(m).warns()

	// Written triggers do the same.
	declareAll("old", true)
	plan(m).warns()
	apply(m, 0).warns()
	serve("old")

	// A reload of Postfix ignores inet_interfaces.
	const mainCf = "/etc/postfix/main.cf"
	setting := fmt.Sprintf("entry \"interfaces\" {\npath = %q\nkey = \"inet_interfaces\"\nvalue = \"loopback-only\"\n}", mainCf)
	m.Sh("rm -r /var/lib/golem")
	declare(m, `stays_up = "3s"`, setting, `service "postfix" { reload_on = ["entry:`+mainCf+`"] }`)
	refused(m, `"inet_interfaces" only at a restart`, `restart_on = ["entry:`+mainCf+`:inet_interfaces"]`)
	harness.Says(t, m.Must("ss", "-Hltn", "sport", "25"), "0.0.0.0:25")
	declare(m, noWatch, setting, `service "postfix" { restart_on = ["entry:`+mainCf+`"] }`)
	apply(m, 0).warns()
	status(m).warns()
	lacks(t, m.Must("ss", "-Hltn", "sport", "25"), "0.0.0.0:25")
}

package packages

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"golem/e2e/internal/machine"
)

// A toy is a package whose scripts use Debian's real tools. Its name is in every path and every line that it makes.
type toy struct {
	name    string
	traits  []string // keys of the table of traits
	sloppy  bool     // its purge leaves the files, lines and accounts that its scripts made
	depends string
}

// A trait is one thing that the scripts of real packages do. NAME stands for the toy's name, and VERSION for its version.
type trait struct {
	files     map[string]string // those in /etc are conffiles
	configure string            // in postinst
	prerm     string            // at a removal
	postrm    string            // at a removal
	purge     string
	tidy      string // at a purge, unless the toy is sloppy
}

var traits = map[string]trait{
	"conffile": {files: map[string]string{"/etc/NAME/NAME.conf": "# NAME VERSION\nport = 1\n"}},
	"key": {
		configure: "mkdir -p /etc/NAME\n[ -e /etc/NAME/key ] || (umask 077; cat /proc/sys/kernel/random/uuid >/etc/NAME/key)",
		tidy:      "rm -rf /etc/NAME",
	},
	"account": {
		configure: "getent passwd NAME >/dev/null || adduser --quiet --system --group --no-create-home --home /nonexistent NAME",
		tidy:      "deluser --quiet --system NAME || true",
	},
	"state": {
		configure: "mkdir -p /var/lib/NAME",
		tidy:      "rm -rf /var/lib/NAME",
	},
	"line": {
		configure: "grep -q NAME /etc/hosts || echo '127.0.2.1 NAME' >>/etc/hosts",
		tidy:      "sed -i '/ NAME$/d' /etc/hosts",
	},
	"local diversion": {
		configure: "dpkg-divert --quiet --local --no-rename --add /usr/share/NAME-diverted",
		postrm:    "dpkg-divert --quiet --local --no-rename --remove /usr/share/NAME-diverted",
	},
	"diverted program":  diverting("/usr/bin/base-NAME"),
	"diverted conffile": diverting("/etc/base/NAME.conf"),
	"alternative": {
		configure: "update-alternatives --quiet --install /usr/bin/toy toy /usr/bin/NAME $(printf %d \"'NAME\")",
		prerm:     "update-alternatives --quiet --remove toy /usr/bin/NAME",
	},
	"ucf": {
		files:     map[string]string{"/usr/share/NAME/NAME.ini": "; NAME VERSION\n"},
		configure: "ucf /usr/share/NAME/NAME.ini /etc/NAME.ini\nucfr --force NAME /etc/NAME.ini",
		purge:     "rm -f /etc/NAME.ini /etc/NAME.ini.ucf-*\nucf --purge /etc/NAME.ini\nucfr --force --purge NAME /etc/NAME.ini",
	},
	"pam": {
		files:     map[string]string{"/usr/share/pam-configs/NAME": pamProfile},
		configure: "pam-auth-update --package",
		prerm:     "pam-auth-update --package --remove NAME",
	},
	"certificate": {
		files:     map[string]string{"/usr/local/share/ca-certificates/NAME.crt": "CERTIFICATE"},
		configure: "update-ca-certificates",
		postrm:    "update-ca-certificates --fresh",
	},
	"trigger": {files: map[string]string{"/usr/share/base/plugins/NAME": "VERSION\n"}},
	"index": {
		files:     map[string]string{"/usr/share/base/menu/NAME": "VERSION\n"},
		configure: "update-index menu /etc/base/menu",
		postrm:    "update-index menu /etc/base/menu",
	},
	"service": {
		files: map[string]string{"/lib/systemd/system/NAME.service": machine.Sleeper},
		configure: "deb-systemd-helper enable NAME.service\nsystemctl daemon-reload\n" +
			"deb-systemd-invoke restart NAME.service",
		prerm:  "deb-systemd-invoke stop NAME.service",
		postrm: "systemctl daemon-reload",
		purge:  "deb-systemd-helper purge NAME.service",
	},
}

const pamProfile = `Name: NAME
Default: yes
Priority: 128
Auth-Type: Primary
Auth:
	[success=end default=ignore]	pam_succeed_if.so quiet user = NAME
`

// diverting puts a link to the toy's own file in the place of a file of the package base, as config-package-dev does.
func diverting(path string) trait {
	divert := "dpkg-divert --quiet --package NAME --rename --divert " + path + ".orig "
	return trait{
		files:     map[string]string{"/usr/share/NAME/own": "NAME's own\n"},
		configure: divert + "--add " + path + "\nln -sf /usr/share/NAME/own " + path,
		prerm:     "rm -f " + path + "\n" + divert + "--remove " + path,
	}
}

// version returns a version of the toy's package.
func (y toy) version(version int) machine.Package {
	expand := strings.NewReplacer("NAME", y.name, "VERSION", fmt.Sprint(version), "CERTIFICATE", certificate(y.name)).Replace
	p := machine.Package{
		Name: y.name, Version: fmt.Sprint(version), Depends: y.depends,
		Files: map[string]string{"/usr/bin/" + y.name: expand("#!/bin/sh\necho NAME VERSION\n")},
	}
	when := func(action, script string) string {
		if script == "" {
			return ""
		}
		return expand("if [ \"$1\" = " + action + " ]; then\n" + script + "\nfi\n")
	}
	for _, name := range y.traits {
		tr, known := traits[name]
		if !known {
			panic("no such trait: " + name)
		}
		for path, text := range tr.files {
			p.Files[expand(path)] = expand(text)
			if strings.HasPrefix(path, "/etc/") {
				p.Conffiles = append(p.Conffiles, expand(path))
			}
		}
		p.Postinst += when("configure", tr.configure)
		p.Prerm += when("remove", tr.prerm)
		p.Postrm += when("remove", tr.postrm) + when("purge", tr.purge)
		if !y.sloppy {
			p.Postrm += when("purge", tr.tidy)
		}
	}
	return p
}

// named returns a version of the toy under another package name. It takes the place of the packages in replaces.
func (y toy) named(name string, version int, replaces ...string) machine.Package {
	p := y.version(version)
	p.Name = name
	p.Conflicts = strings.Join(replaces, ", ")
	p.Replaces = p.Conflicts
	return p
}

// certificate returns the certificate of an authority, the same one for the same name.
func certificate(name string) string {
	seed := sha256.Sum256([]byte(name))
	key := ed25519.NewKeyFromSeed(seed[:])
	own := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	der, err := x509.CreateCertificate(nil, own, own, key.Public(), key) // Ed25519 draws nothing
	if err != nil {
		panic(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// basePackage returns the package that toys build on. It has a program and a conffile for each of them to divert, a tool that
// writes an index anew, and a trigger that runs that tool.
func basePackage(version int, toys ...string) machine.Package {
	p := machine.Package{
		Name: "base", Version: fmt.Sprint(version), Triggers: "interest-noawait /usr/share/base/plugins\n",
		Postinst: "mkdir -p /etc/base /var/lib/base\nupdate-index plugins /var/lib/base/plugins\n" +
			"[ \"$1\" = triggered ] || update-index menu /etc/base/menu\n",
		Files: map[string]string{
			"/usr/local/share/ca-certificates/README": "Without this file, dpkg removes the directory with the last toy.\n",
			"/usr/share/base/plugins/base":            "0\n",
			"/usr/share/base/menu/base":               "0\n",
			"/usr/sbin/update-index": `#!/bin/sh
for file in /usr/share/base/$1/*; do
	printf 'entry {\n  name = %s\n  version = %s\n  enabled = yes\n}\n' "${file##*/}" "$(cat "$file")"
done >"$2.new"
mv "$2.new" "$2"
`,
		},
	}
	for _, name := range toys {
		p.Files["/usr/bin/base-"+name] = fmt.Sprintf("#!/bin/sh\necho base %d\n", version)
		p.Files["/etc/base/"+name+".conf"] = fmt.Sprintf("version = %d\n", version)
		p.Conffiles = append(p.Conffiles, "/etc/base/"+name+".conf")
	}
	return p
}

// bootForToys boots a host with the tools of the toys, the package base for the toys that are named, and the user ann, whose
// password is "secret". It trusts only three authorities, since update-ca-certificates takes seconds for all.
func bootForToys(t testing.TB, toys ...string) *machine.Machine {
	t.Helper()
	m := machine.Boot(t)
	m.Repo(basePackage(1, toys...))
	byHand(m, "install ucf base")
	m.Sh(`trusted=$(grep -m3 ^mozilla /etc/ca-certificates.conf); echo "$trusted" >/etc/ca-certificates.conf
find /etc/ssl/certs -type l -delete; update-ca-certificates
useradd --uid 2000 --password "$(openssl passwd -6 -salt ann secret)" ann`)
	return m
}

// aptGet is apt-get as a person runs it who keeps edited conffiles.
const aptGet = "DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 apt-get -qy -o Dpkg::Options::=--force-confold " +
	"-o Dpkg::Options::=--force-confdef "

// byHand runs apt-get outside golem, once for each list of arguments.
func byHand(m *machine.Machine, commands ...string) {
	m.T.Helper()
	for _, arguments := range commands {
		m.Sh(aptGet + arguments)
	}
}

// withRemovals returns the arguments for a package's upgrade that removes one that was installed by hand. Since 3.1,
// apt does that only for packages that are named.
func withRemovals(name string) []string {
	if machine.IsTesting {
		return []string{"--full", name}
	}
	return []string{"--full"}
}

// probes are what a host in working order can do. Each is a script that fails if it cannot.
var probes = [][2]string{
	{"dpkg --audit", `found=$(dpkg --audit); echo "$found"; [ -z "$found" ]`},
	{"dpkg's diversions", "dpkg-divert --list >/dev/null"},
	{"apt-get check", "apt-get -q check"},
	{"a login through PAM", "echo secret | setpriv --reuid nobody --regid nogroup --clear-groups su ann -c true"},
	{"the CA bundle", `for file in /usr/local/share/ca-certificates/*.crt; do
	[ ! -e "$file" ] || SSL_CERT_DIR=/nonexistent openssl verify -CAfile /etc/ssl/certs/ca-certificates.crt "$file"
done
whole=$(openssl crl2pkcs7 -nocrl -certfile /etc/ssl/certs/ca-certificates.crt | openssl pkcs7 -print_certs -noout | grep -c ^subject)
[ "$whole" = "$(find /etc/ssl/certs -name '*.pem' -type l -xtype f | wc -l)" ]`},
	{"systemctl", "systemctl is-system-running || { systemctl --failed --no-legend; false; }"},
}

// ailments returns the probes that fail on a host from bootForToys, each with its output.
func ailments(m *machine.Machine) map[string]string {
	m.T.Helper()
	failed := map[string]string{}
	for _, probe := range probes {
		if a := m.Run("sh", "-ec", probe[1]); a.Code != 0 {
			failed[probe[0]] = strings.TrimSpace(a.Stdout + a.Stderr)
		}
	}
	return failed
}

// works wants a host on which no probe fails.
func works(m *machine.Machine, when string) {
	m.T.Helper()
	for probe, output := range ailments(m) {
		m.T.Errorf("%s, %s fails: %s", when, probe, output)
	}
}

// planEntries returns the entries of the plan in golem's output: each glyph, dependency or warning with all its notes, as one line.
// An entry of the section "Data that stays" begins with that heading.
func planEntries(output string) []string {
	plan, _, _ := strings.Cut(output, "\nPlan: ")
	var entries []string
	heading := ""
	for line := range strings.Lines(plan) {
		words := strings.Join(strings.Fields(line), " ")
		if line[0] != ' ' {
			heading = words
		} else if heading == "Data that stays" {
			words = heading + ": " + words
		}
		if strings.HasPrefix(line, "   ") && len(entries) > 0 {
			entries[len(entries)-1] += " " + words
		} else if words != "" {
			entries = append(entries, words)
		}
	}
	return entries
}

// hasWord reports whether a text has a name or a path as a whole, and not only as a part of a longer one.
func hasWord(text, word string) bool {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \n,;:()\"", r) })
	return slices.ContainsFunc(words, func(w string) bool { return strings.TrimSuffix(w, ".") == word })
}

// saysItStays reports whether an entry of the plan in golem's output names a package, an account or a path, and says that
// something stays.
func saysItStays(output, name string) bool {
	return slices.ContainsFunc(planEntries(output), func(entry string) bool {
		stays := hasWord(entry, "stays") || hasWord(entry, "stay") || strings.Contains(entry, "left as it is")
		return stays && hasWord(entry, name)
	})
}

// saysNot wants a text without a part, however its lines are broken.
func saysNot(t *testing.T, text, part string) {
	t.Helper()
	if strings.Contains(strings.Join(strings.Fields(text), " "), part) {
		t.Errorf("%q is in:\n%s", part, text)
	}
}

package rpm

import (
	"fmt"
	"path"
	"strings"

	"golem/e2e/internal/machine"
)

// vendorHome has the vendor's signing key, which is not that of the toys.
const vendorHome = "/srv/vendor-gnupg"

// newVendorKey generates the vendor's key, and returns its public part.
func newVendorKey(m *machine.Machine) string {
	m.T.Helper()
	return m.Sh(`mkdir -m 700 ` + vendorHome + `; export GNUPGHOME=` + vendorHome + `
gpg -q --batch --passphrase '' --quick-generate-key vendor@example.invalid rsa2048 sign never
gpg --armor --export; gpgconf --kill gpg-agent`)
}

// A repository is a directory of packages that a story builds.
type repository struct {
	dir string
	// isVendors is true if the key of newVendorKey signs the packages. Otherwise that of the toys does.
	isVendors bool
	builds    []build
	// defaultStream is like "node:18", or "".
	defaultStream string
}

// A build is one run of rpmbuild.
type build struct {
	name, version string
	// body is the spec after specHeader.
	body string
	// isStream puts the package into the module of its name, in the stream of its version.
	isStream bool
	hasMD5   bool
}

// publish builds and signs the packages, and writes the repository's metadata.
func (r repository) publish(m *machine.Machine) {
	m.T.Helper()
	var script, modules strings.Builder
	fmt.Fprintf(&script, "mkdir -p %s; cd %[1]s\n", r.dir)
	for _, b := range r.builds {
		spec, header := path.Base(r.dir)+"-"+b.name+"-"+b.version, specHeader
		if b.hasMD5 {
			header += "%define _binary_filedigest_algorithm 1\n"
		}
		if b.isStream {
			header += "ModularityLabel: %{n}:%{v}:1:c0ffee00\n"
			fmt.Fprintf(&modules, streamDocument, b.name, b.version)
		}
		m.Write("/srv/toys/"+spec+".spec", header+b.body)
		fmt.Fprintf(&script, "/srv/toys/toy %s %s %s; mv /srv/rpms/%[2]s*-%[3]s.rpm .\n", spec, b.name, b.version)
	}
	if r.isVendors {
		script.WriteString("export GNUPGHOME=" + vendorHome + `
rpmsign -D '_gpg_name vendor@example.invalid' -D '__gpg /usr/bin/gpg' -D "_gpg_path $GNUPGHOME" --addsign ./*.rpm; gpgconf --kill gpg-agent
`)
	} else {
		script.WriteString("/srv/toys/sign ./*.rpm\n")
	}
	script.WriteString("createrepo_c -q --no-database .\n")
	if module, stream, hasDefault := strings.Cut(r.defaultStream, ":"); hasDefault {
		fmt.Fprintf(&modules, defaultsDocument, module, stream)
	}
	if modules.Len() > 0 {
		m.Write("/srv/toys/modules.yaml", modules.String())
		script.WriteString("modifyrepo_c --mdtype=modules /srv/toys/modules.yaml repodata\n")
	}
	m.Sh(script.String())
}

const (
	streamDocument = `---
document: modulemd
version: 2
data:
  name: %[1]s
  stream: "%[2]s"
  version: 1
  context: c0ffee00
  arch: noarch
  summary: toy
  description: toy
  license: {module: [MIT]}
  artifacts: {rpms: ["%[1]s-0:%[2]s-1.el9.noarch"]}
...
`
	defaultsDocument = "---\ndocument: modulemd-defaults\nversion: 1\ndata: {module: %s, stream: %q}\n...\n"
)

// dnfState returns rpm's database with its keys, the reasons, the enabled streams, and the files below some paths with their contents.
func dnfState(m *machine.Machine, paths ...string) string {
	m.T.Helper()
	return strings.Join(m.Packages(), "\n") + "\n" + m.Sh(`grep -rs '^stream=.' /etc/dnf/modules.d | sort
for file in $(find `+strings.Join(paths, " ")+` -type f 2>/dev/null | sort); do stat -c '%n %a %U' $file; sed 's/^/    /' $file; done`)
}

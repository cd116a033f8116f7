package effect

import (
	"encoding/pem"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/system/servers"
)

// golem runs update-ca-certificates unasked. That tool writes the bundle beside its place and renames it, so no client sees a gap.

const (
	caDir    = "/usr/local/share/ca-certificates"
	caBundle = "/etc/ssl/certs/ca-certificates.crt"
)

// The tool alone neither removes the links of a deleted authority, nor renews the hash of a replaced one. Its option --fresh does
// both, but first takes all links away. The run may have removed the tool by then.
// Each dangling link goes, as in the tool itself, because openssl rehash fails on any such link.
var authoritiesLoader = &loader{
	argv: []string{"sh", "-ec", "command -v update-ca-certificates || exit 0; " +
		"find /etc/ssl/certs/ -xtype l -delete; update-ca-certificates; openssl rehash /etc/ssl/certs"},
	dir:       caDir,
	mistakeIn: mistakeInAuthority,
	price:     priceOfBundle,
}

// mistakeInAuthority returns the reason why a file's text must not get into the bundle, or "".
func mistakeInAuthority(text string) string {
	switch certificates, others := pemBlocks(text); {
	case strings.HasPrefix(text, "\ufeff-----"):
		return "it begins with a byte order mark, so programs written in Go would skip it in the host's bundle. Save it as UTF-8 without that mark"
	case others > 0:
		return "it has a key or a damaged block, which update-ca-certificates would copy into the bundle that every user reads"
	case len(certificates) == 0 && text != "":
		return "it has no certificate in PEM format, and would damage the host's bundle. Convert it with openssl x509"
	}
	return ""
}

// priceOfBundle returns the loss from building the bundle anew, or nil.
func priceOfBundle(root rootfs.Root) *servers.Price {
	if !hasForeignAuthority(root) {
		return nil
	}
	cost := servers.Cost{Loss: "drops an authority", While: caBundle + " has one that no file in " + caDir + " has"}
	return &servers.Price{Cost: cost, Action: "run of update-ca-certificates"}
}

// pemBlocks returns the certificates of a text, and counts its other and its damaged blocks.
func pemBlocks(text string) (certificates []string, others int) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, "CERTIFICATE") {
			certificates = append(certificates, string(block.Bytes))
		}
	}
	return certificates, strings.Count(text, "-----BEGIN ") - len(certificates)
}

// hasForeignAuthority reports whether somebody has added a certificate to the bundle itself.
func hasForeignAuthority(root rootfs.Root) bool {
	isKnown := map[string]bool{}
	for _, dir := range []string{"/usr/share/ca-certificates", caDir} {
		_ = fs.WalkDir(os.DirFS(root.Path(dir)), ".", func(name string, _ fs.DirEntry, _ error) error { // an unreadable file has no certificate
			certificates, _ := pemBlocks(root.Read(path.Join(dir, name)))
			for _, c := range certificates {
				isKnown[c] = true
			}
			return nil
		})
	}
	trusted, _ := pemBlocks(root.Read(caBundle))
	return slices.ContainsFunc(trusted, func(c string) bool { return !isKnown[c] })
}

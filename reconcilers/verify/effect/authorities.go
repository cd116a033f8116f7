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
var authoritiesLoader = &loader{
	argv: []string{"sh", "-ec", "command -v update-ca-certificates || exit 0; " +
		"find /etc/ssl/certs/ -xtype l -delete; update-ca-certificates; openssl rehash /etc/ssl/certs"},
	dir:   caDir,
	price: priceOfAuthority,
}

// priceOfAuthority returns the harm of building the bundle anew with a new version of an authority's file, or nil.
func priceOfAuthority(root rootfs.Root, file fileVersion, isRun bool) *servers.Price {
	price := &servers.Price{Action: "run of update-ca-certificates"}
	certificates, others := pemBlocks(file.text)
	switch {
	case file.text != "" && (len(certificates) == 0 || others > 0):
		price.Loss, price.While = "puts the file into the bundle that all programs read", "it has more or less than certificates in PEM format"
	case !isRun && hasForeignAuthority(root):
		price.Loss, price.While = "drops an authority", caBundle+" has one that no file in "+caDir+" has"
	default:
		return nil
	}
	return price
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

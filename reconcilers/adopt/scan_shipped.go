package adopt

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/system/dpkg"
)

// maxText is the size of the largest text that a scan reads.
const maxText = 1 << 20

// A shipment holds the regular files of a .deb by real path. Only conffiles and changed files have Data. It is empty if
// the .deb is unavailable.
type shipment map[string]host.Node

// shippedSum returns the MD5 sum of a file's packaged version, and the package if known. Both are "" for an unpackaged file.
func (s *scanner) shippedSum(p string) (sum, owner string) {
	if conf, ok := s.conffiles[p]; ok {
		return conf.sum, conf.owner
	}
	owner = s.owner(p)
	if owner == "" {
		return s.ucf[p], ""
	}
	listed, _ := dpkg.Info{owner}.Checksums(s.w.Host) // on error, the scroll gets the file's whole content instead of edits
	for _, one := range listed {
		if merged(one.Path) == p {
			return one.MD5, owner
		}
	}
	return "", owner
}

// shippedText returns the packaged version of a file, or false if that is unavailable. It looks for a copy on the host
// before it downloads the package.
func (s *scanner) shippedText(p string) ([]byte, bool) {
	sum, owner := s.shippedSum(p)
	if sum == "" {
		return nil, false
	}
	isShipped := func(text []byte) bool { return fmt.Sprintf("%x", md5.Sum(text)) == sum }
	copies := []string{"/var/lib/ucf/cache/" + strings.ReplaceAll(p, "/", ":"), p + ".dpkg-dist", p + ".ucf-dist", p + ".orig", p + ".bak"}
	for _, at := range slices.Concat(copies, s.samples[path.Base(p)], s.templates(p, sum)) {
		if n, err := s.w.Host.Observe(s.w.Dirs, at, maxText); err == nil && n.Type == host.File && isShipped(n.Data) {
			return n.Data, true
		}
	}
	if owner == "" {
		return nil, false
	}
	text := s.shipment(owner)[p].Data
	return text, isShipped(text)
}

// templates returns the files of packages that ucf may have copied to a path, like php.ini-production.
func (s *scanner) templates(p, sum string) []string {
	if s.ucfOwners[p] == "" {
		return nil
	}
	var all []string
	for _, resource := range s.dpkg.Installed() {
		listed, _ := s.dpkg.Packages[resource].Info().Checksums(s.w.Host) // on error, the scroll gets the whole file instead of edits
		for _, one := range listed {
			if one.MD5 == sum {
				all = append(all, merged(one.Path))
			}
		}
	}
	return all
}

// hasShippedMode reports whether a file still has its package's mode and owner. If the .deb is unavailable, it assumes
// root:root with 0644 or 0755.
func (s *scanner) hasShippedMode(p, owner string, n host.Node) bool {
	const mostDownloads = 30 // limit the .deb downloads, in case a tool touched the files of every package
	if o := s.overrides[p]; o != nil {
		mode, err := strconv.ParseInt(o[2], 8, 0)
		hasMode := err == nil && int(mode) == n.Mode
		return hasMode && o[0] == s.w.Host.UserName(n.UID) && o[1] == s.w.Host.GroupName(n.GID)
	}
	if _, fetched := s.shipments[owner]; owner != "" && (fetched || len(s.shipments) < mostDownloads) {
		if was, ok := s.shipment(owner)[p]; ok {
			return n.Mode == was.Mode && n.UID == was.UID && n.GID == was.GID
		}
	}
	belongsToRoot := n.UID == 0 && n.GID == 0
	return belongsToRoot && (n.Mode == 0o644 || n.Mode == 0o755)
}

// shipment returns the files in a package's .deb, and fetches it on first use. If that fails, the result is empty, and the
// scroll gets the whole content of the package's changed files instead of edits.
func (s *scanner) shipment(owner string) shipment {
	files, fetched := s.shipments[owner]
	if !fetched {
		var err error
		if files, err = s.fetch(s.resourceOf(owner)); errors.Is(err, context.DeadlineExceeded) {
			s.isOffline = true
		}
		s.shipments[owner] = files
	}
	return files
}

// fetch reads a package's .deb from apt's cache, or downloads it. If the repository no longer has the installed version,
// it takes the current version, whose configuration files are usually the same.
func (s *scanner) fetch(resource string) (shipment, error) {
	const timeout = 30 * time.Second
	p := s.dpkg.Packages[resource]
	if p == nil {
		return nil, nil
	}
	cached := fmt.Sprintf("/var/cache/apt/archives/%s_%s_%s.deb", p.Name, strings.ReplaceAll(p.Version, ":", "%3a"), p.Arch)
	if s.exists(cached) {
		return s.unpack(cached)
	}
	if s.isOffline {
		return nil, nil
	}
	dir, err := s.w.Host.ScratchDir("scan")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	for _, name := range []string{resource + "=" + p.Version, resource} {
		_, err = s.w.Host.Do(ctx, host.Command{Argv: []string{"apt-get", "-q", "-o", "Acquire::Retries=0", "download", name}, Dir: dir, Timeout: 2 * timeout})
		if files, _ := filepath.Glob(filepath.Join(dir, "*.deb")); err == nil && len(files) == 1 {
			return s.unpack(files[0])
		}
	}
	return nil, errors.Join(err, ctx.Err())
}

// unpack reads the files in a .deb.
func (s *scanner) unpack(deb string) (shipment, error) {
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- errors.Join(dpkg.WriteTar(s.ctx, s.w.Host, deb, w), w.Close())
	}()
	files, err := s.untar(r)
	_, rest := io.Copy(io.Discard, r)
	return files, errors.Join(err, rest, <-done)
}

func (s *scanner) untar(from io.Reader) (shipment, error) {
	files := shipment{}
	for r := tar.NewReader(from); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		p := path.Join("/", h.Name)
		var text bytes.Buffer
		if _, isConf := s.conffiles[p]; h.Size <= maxText && (isConf || slices.Contains(s.changed, p)) {
			if _, err := text.ReadFrom(r); err != nil {
				return nil, err
			}
		}
		files[merged(p)] = host.Node{Type: host.File, Mode: int(h.Mode) & 0o7777, UID: h.Uid, GID: h.Gid, Data: text.Bytes()}
	}
}

package container

import (
	"archive/tar"
	"bufio"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golem/reconcilers/host"
	"golem/reconcilers/host/replace"
)

// archiveOf splits an image reference like "oci-archive:/FILE". ok is false if the reference names no archive.
func archiveOf(image string) (scheme, file string, ok bool) {
	scheme, file, found := strings.Cut(image, ":")
	return scheme, file, found && (scheme == "oci-archive" || scheme == "docker-archive")
}

// An archivedImage is the metadata of the image in an archive file.
type archivedImage struct {
	imageMarks
	names   []string // the image's tags in the archive
	ociOnly bool     // the archive has no manifest.json, which docker's classic image store needs
}

// imageMarks identify an archive's image after an engine has loaded it.
type imageMarks struct {
	ID string `json:"id,omitempty"` // the hash of the image's configuration, which engines use as its id
	// With the containerd image store, docker uses the manifest's hash as the id instead. If docker generates the
	// manifest itself, only the creation time and the layers identify the image.
	Manifest string   `json:"manifest,omitempty"`
	Created  string   `json:"created,omitempty"`
	Layers   []string `json:"layers,omitempty"`
}

// describe sets Created and Layers from an image's JSON configuration.
func (m *imageMarks) describe(config []byte) {
	var said struct {
		Created string
		RootFS  struct {
			DiffIDs []string `json:"diff_ids"`
		}
	}
	if json.Unmarshal(config, &said) == nil {
		m.Created, m.Layers = said.Created, said.RootFS.DiffIDs
	}
}

// isSame reports whether an image's creation time and layers match m.
func (m *imageMarks) isSame(created string, layers []string) bool {
	a, aerr := time.Parse(time.RFC3339Nano, m.Created)
	b, berr := time.Parse(time.RFC3339Nano, created)
	sameTime := aerr == nil && berr == nil && a.Equal(b)
	return sameTime && len(layers) > 0 && slices.Equal(m.Layers, layers)
}

// readArchiveOf reads the metadata of the archive that an image reference names. A missing file gives the zero value.
func (e engine) readArchiveOf(image string) (archivedImage, error) {
	_, file, _ := archiveOf(image)
	f, err := os.Open(filepath.Join(e.w.Host.Root, file))
	if errors.Is(err, os.ErrNotExist) {
		return archivedImage{}, nil
	}
	if err != nil {
		return archivedImage{}, fmt.Errorf("read %s: %w", host.Quoted(file), replace.WithoutPath(err))
	}
	defer f.Close()
	inside, err := readArchive(f)
	if err != nil {
		return archivedImage{}, fmt.Errorf("read %s: %w", host.Quoted(file), err)
	}
	return inside, nil
}

var errNotImage = errors.New("it is not an archive of one image")

// readArchive parses the metadata of an archive with exactly one image. docker's format has the image's id in
// manifest.json; an OCI layout has it in the manifest that index.json points to.
func readArchive(f io.Reader) (image archivedImage, err error) {
	small, err := readSmallFiles(f)
	if err != nil {
		return image, fmt.Errorf("%w: %w", errNotImage, err)
	}
	type descriptor struct {
		Digest      string
		Annotations map[string]string
	}
	var index struct{ Manifests []descriptor }
	if data, ok := small["index.json"]; ok { // newer docker archives have this file, too
		if err := json.Unmarshal(data, &index); err != nil || len(index.Manifests) != 1 {
			return image, errNotImage
		}
		image.Manifest = strings.TrimPrefix(index.Manifests[0].Digest, "sha256:")
	}
	if data, ok := small["manifest.json"]; ok {
		var list []struct {
			Config   string
			RepoTags []string
		}
		if err := json.Unmarshal(data, &list); err != nil || len(list) != 1 {
			return image, errNotImage
		}
		image.ID, image.names = strings.TrimSuffix(path.Base(list[0].Config), ".json"), list[0].RepoTags
		image.describe(small[path.Clean(list[0].Config)])
		return image, nil
	}
	if image.Manifest == "" {
		return image, errNotImage
	}
	var manifest struct{ Config descriptor }
	blob := small["blobs/"+strings.ReplaceAll(index.Manifests[0].Digest, ":", "/")]
	if err := json.Unmarshal(blob, &manifest); err != nil || manifest.Config.Digest == "" {
		return image, errNotImage
	}
	image.ID, image.ociOnly = strings.TrimPrefix(manifest.Config.Digest, "sha256:"), true
	image.describe(small["blobs/"+strings.ReplaceAll(manifest.Config.Digest, ":", "/")])
	said := index.Manifests[0].Annotations
	if name := cmp.Or(said["io.containerd.image.name"], said["org.opencontainers.image.ref.name"]); name != "" {
		image.names = []string{name}
	}
	return image, nil
}

// readSmallFiles returns the small files of a tar archive, which may be gzipped. They include all of the image's metadata.
func readSmallFiles(f io.Reader) (map[string][]byte, error) {
	const maxSize, maxFiles = 4 << 20, 1000
	buffered := bufio.NewReader(f)
	files := tar.NewReader(buffered)
	if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" {
		unzipped, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, err
		}
		files = tar.NewReader(unzipped)
	}
	small := map[string][]byte{}
	for {
		head, err := files.Next()
		if errors.Is(err, io.EOF) {
			return small, nil
		}
		if err != nil {
			return nil, err
		}
		if head.Typeflag != tar.TypeReg || head.Size > maxSize || len(small) > maxFiles {
			continue
		}
		if small[path.Clean(head.Name)], err = io.ReadAll(files); err != nil {
			return nil, err
		}
	}
}

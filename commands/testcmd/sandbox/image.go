package sandbox

import (
	"context"
	"crypto/sha256"
	_ "embed" // image.sh
	"fmt"
	"os"
	"slices"
	"strings"

	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// DefaultImage is Debian's official image.
const DefaultImage = "docker.io/library/debian:12"

//go:embed image.sh
var imageScript string

// proxyVariables are passed by podman from the caller to a container. They may hold a password.
var proxyVariables = []string{"http_proxy", "https_proxy", "ftp_proxy", "HTTP_PROXY", "HTTPS_PROXY", "FTP_PROXY"}

// PrepareImage selects the image that golem has built from base. It reports whether that image had to be built now.
func (c *Container) PrepareImage(ctx context.Context, base string) (isNew bool, err error) {
	id, err := c.podman.findImage(ctx, base)
	if err != nil {
		return false, err
	}
	tag := fmt.Sprintf("%.6x", sha256.Sum256([]byte(id+imageScript)))
	c.image, c.volume = "localhost/golem-test:"+tag, "golem-test-packages-"+tag
	if _, err := c.podman.run(ctx, "image", "exists", c.image); err == nil {
		return false, nil
	}
	// This helper gets no userFlags, because podman 4 would commit its files with the mapped ids.
	if _, err := c.runHelper(ctx, id, "-ec", imageScript); err != nil {
		return false, phrases.WrapWithHint(fmt.Errorf("install systemd in %s: %w", base, err),
			"the image must be a Debian or Ubuntu, and this machine must reach its mirror")
	}
	commit := []string{"commit", "--quiet"}
	for _, name := range proxyVariables {
		if os.Getenv(name) != "" {
			commit = append(commit, "--change", "ENV "+name+"=")
		}
	}
	if _, err := c.podman.run(ctx, append(commit, c.helperName(), c.image)...); err != nil {
		return false, fmt.Errorf("save the image %s: %w", c.image, err)
	}
	return true, c.podman.remove(ctx, c.helperName())
}

// findImage returns the id of an image, and pulls the image if podman lacks it.
func (p *Podman) findImage(ctx context.Context, name string) (string, error) {
	id, err := p.run(ctx, "image", "inspect", "--format", "{{.Id}}", "--", name)
	isPath := strings.HasPrefix(name, "/") || strings.HasPrefix(name, ".")
	hint := "check the name, or give --image one of those that podman images lists"
	switch {
	case err == nil:
		return id, nil
	case isPath:
		hint = "import a file tree first: sudo " + host.CommandText([]string{"tar", "-c", "-C", name, "."}) + " | podman import - NAME"
	case !strings.HasPrefix(name, "localhost/"):
		if id, err = p.run(ctx, "pull", "--quiet", "--", name); err == nil {
			return id, nil
		}
	}
	return "", phrases.WrapWithHint(fmt.Errorf("find the image %s: %w", name, err), hint)
}

func (c *Container) helperName() string { return c.Name + helperSuffix }

// runHelper runs sh in a second container, in the caller's network. args are more flags, the image, and the arguments of sh.
func (c *Container) runHelper(ctx context.Context, args ...string) (string, error) {
	return c.podman.run(ctx, slices.Concat([]string{"run", "--network", "host"}, commonFlags(c.helperName()), args)...)
}

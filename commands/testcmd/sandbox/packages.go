package sandbox

import (
	"context"
	_ "embed" // download.sh, sources.sh
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"golem/internal/phrases"
	"golem/reconcilers/host"
)

// packagesDir is the mount point of the volume with the downloaded packages.
const packagesDir = "/var/cache/golem-test"

// refreshAfter is the age at which golem asks the mirror for a newer version of a downloaded package.
const refreshAfter = 7 * 24 * time.Hour

var (
	//go:embed download.sh
	downloadScript string
	//go:embed sources.sh
	sourcesScript string
)

// A Request names packages to download, as an argument of download.sh.
type Request string

// PackageRequest requests a package and its dependencies. version may be empty.
func PackageRequest(name, version string) Request {
	return Request(strings.TrimSuffix("install "+name+"="+version, "="))
}

// DependencyRequests returns the requests for the dependencies of a package file. It returns none for a damaged file,
// which the apply reports.
func (c *Container) DependencyRequests(ctx context.Context, deb io.Reader) ([]Request, error) {
	const script = `cat >$0; dpkg-deb --show --showformat='${Pre-Depends}\n${Depends}\n${Recommends}\n' $0; rm $0`
	out, err := c.podman.do(ctx, host.Command{Argv: []string{"exec", "--interactive", c.Name, "sh", "-c", script, "/var/tmp/golem-test.deb"}, Source: deb})
	var requests []Request
	for field := range strings.FieldsFuncSeq(out, func(r rune) bool { return r == '\n' }) {
		requests = append(requests, Request("satisfy "+field))
	}
	return requests, err
}

// ProvidePackages lets apt in the container install the requested packages without a network. It returns a few words
// on where the packages came from.
func (c *Container) ProvidePackages(ctx context.Context, requests []Request) (origin string, err error) {
	log, err := c.shell(ctx, `! test -e "$1" || cat "$1"`, packagesDir+"/requests")
	if err != nil {
		return "", fmt.Errorf("list the downloaded packages: %w", err)
	}
	origin = "from the cache"
	if missing, outdated := dueRequests(requests, log, time.Now()); len(missing)+len(outdated) > 0 {
		helper := []string{"--rm", "--volume", c.volume + ":" + packagesDir, "--workdir", packagesDir, c.image, "-ec", downloadScript, "sh"}
		switch unresolved, err := c.runHelper(ctx, slices.Concat(c.podman.userFlags, helper, missing, outdated)...); {
		case err == nil && unresolved != "":
			origin = "but the mirror cannot provide " + strings.ReplaceAll(unresolved, "\n", ", ")
		case err == nil:
			origin = "from the mirror"
		case len(missing) == 0:
			origin = "from the cache, since the mirror is out of reach"
		default:
			return "", phrases.WrapWithHint(fmt.Errorf("download packages: %w", err), "this machine must reach the image's mirror once; http_proxy is passed on")
		}
	}
	if _, err := c.shell(ctx, sourcesScript, packagesDir, strconv.FormatBool(c.hasNetwork)); err != nil {
		return "", fmt.Errorf("update apt's lists in the container: %w", err)
	}
	return origin, nil
}

// dueRequests returns the requests that were never downloaded, and those downloaded too long ago. Each line of log has
// a Unix time and a request.
func dueRequests(requests []Request, log string, now time.Time) (missing, outdated []string) {
	downloadedAt := map[Request]time.Time{}
	for line := range strings.SplitSeq(log, "\n") {
		stamp, request, _ := strings.Cut(line, " ")
		if seconds, err := strconv.ParseInt(stamp, 10, 64); err == nil {
			downloadedAt[Request(request)] = time.Unix(seconds, 0)
		}
	}
	for _, request := range requests {
		if at, ok := downloadedAt[request]; !ok {
			missing = append(missing, string(request))
		} else if now.Sub(at) > refreshAfter {
			outdated = append(outdated, string(request))
		}
	}
	return missing, outdated
}

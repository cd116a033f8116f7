package facts

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/port"
	"golem/reconcilers/system/nginx"
	"golem/scrolls"
)

// NginxKind is the kind of data block that finds the place for a site's file.
const NginxKind = "nginx"

var nginxData = scrolls.DataKind{Gives: []string{"path", "conflict", "warning", "group"}, Kind: scrolls.Kind{
	Name: NginxKind, Version: 1, Doc: "The path for the file of an nginx site at which the site replaces no default server.",
	Attrs: []scrolls.Attr{
		{Name: "name", Type: cty.String, Required: true, Doc: "The site's name, which is part of the file's name."},
		{Name: "listen", Type: cty.List(cty.String), Required: true, Doc: "The addresses of the site's listen directives, like `80` and `[::]:443`."},
		{Name: "domains", Type: cty.List(cty.String), Doc: "The site's names. The warning names another server that has one of them."},
		{Name: "path", Type: cty.String, Doc: "The only path that the file may have. By default, golem chooses one."},
		{Name: "remark", Type: cty.String, Doc: "A further line for the warning."},
	},
	Identity: noIdentity,
	Check: func(a scrolls.Attrs) []scrolls.Problem {
		if name := port.Str(a, "name"); name == "" || strings.Contains(name, "/") {
			return []scrolls.Problem{{Attr: "name", Summary: "Not a name", Detail: "Write the name of a file without its directory, like \"shop\"."}}
		}
		return nil
	},
}}

// An nginxSite is a site whose file has to be placed. nginx gives a request for an unknown name to the first server of
// the address, unless another is marked default_server. So the order of the files decides who gets those requests.
type nginxSite struct {
	root      rootfs.Root
	addresses []string
	domains   []string
	places    []string     // the paths that the file may have, from the one that nginx reads first
	now       nginx.Config // the host's present configuration
}

func readNginxData(h *host.Host, a scrolls.Attrs) map[string]string {
	name, root := port.Str(a, "name"), rootfs.Root(h.Root)
	s := nginxSite{root: root, domains: port.Strings(a, "domains"), now: nginx.Read(root, nil), places: []string{
		nginx.Dir + "/conf.d/" + name + ".conf", nginx.Dir + "/conf.d/zz-site-" + name + ".conf", nginx.Dir + "/sites-enabled/zz-site-" + name,
	}}
	if file := port.Str(a, "path"); file != "" {
		s.places = []string{file}
	}
	for _, address := range port.Strings(a, "listen") {
		s.addresses = append(s.addresses, nginx.ListenAddress(address))
	}
	values := s.place()
	if remark := port.Str(a, "remark"); remark != "" {
		values["warning"] = strings.TrimSpace(values["warning"] + "\n" + remark)
	}
	values["group"] = s.now.Group
	return values
}

// place returns the data block's values. A file that exists stays where it is, unless a new address moves it further back.
func (s nginxSite) place() map[string]string {
	first := max(0, slices.IndexFunc(s.places, func(file string) bool { return !s.root.Lacks(file) }))
	// If no place spares every server, golem's own sites may yield to each other.
	for _, mayYield := range []func(nginx.Listener) bool{s.isPlaceholder, s.isGolems} {
		for _, file := range s.places[first:] {
			after := s.configWith(file)
			isRead := file == s.places[first] || slices.Contains(after.Files, file)
			if isRead && s.displaced(after, mayYield) == nil {
				return map[string]string{"path": file, "warning": s.warnings(after, file)}
			}
		}
	}
	other := s.displaced(s.configWith(s.places[first]), s.isGolems)
	return map[string]string{"path": s.places[first], "conflict": fmt.Sprintf(
		"The server in %s gets the requests for unknown names at %s, and this site would take them. "+
			"Add default_server to that server's listen directive, and reload nginx.", other.File, other.Address)}
}

// configWith returns the configuration as it would be with the site in a file.
func (s nginxSite) configWith(file string) nginx.Config {
	replaced := map[string]string{}
	for _, other := range s.places {
		replaced[other] = ""
	}
	replaced[file] = "server { listen " + strings.Join(s.addresses, "; listen ") + "; }"
	return nginx.Read(s.root, replaced)
}

// displaced returns a present default server that is none in another configuration, or nil.
func (s nginxSite) displaced(after nginx.Config, mayYield func(nginx.Listener) bool) *nginx.Listener {
	for _, address := range s.addresses {
		was, is := s.now.DefaultAt(address), after.DefaultAt(address)
		if was == nil || is == nil || slices.Contains(s.places, was.File) {
			continue
		}
		if is.File != was.File && !mayYield(*was) {
			return was
		}
	}
	return nil
}

// isGolems reports whether one of the modules site and certificate wrote a server.
func (s nginxSite) isGolems(l nginx.Listener) bool {
	return isChallengeServer(l) || strings.Contains(s.root.Read(l.File), "/.well-known/golem-site")
}

// isPlaceholder reports whether a server of those modules answers unknown names only with an error.
func (s nginxSite) isPlaceholder(l nginx.Listener) bool {
	return isChallengeServer(l) || (l.IsTLS && s.isGolems(l))
}

func isChallengeServer(l nginx.Listener) bool {
	return strings.HasPrefix(path.Base(l.File), "zz-acme-")
}

// Package nginx reads the servers of nginx's configuration.
package nginx

import (
	"path"
	"slices"
	"strings"
	"sync"

	"golem/internal/pattern"
	"golem/reconcilers/host/rootfs"
)

// Dir has nginx's configuration.
const Dir = "/etc/nginx"

// A Listener is a listen directive of one of nginx's HTTP servers.
type Listener struct {
	File      string // the file in which the server block begins
	Address   string // like *:80 or [::]:443
	IsDefault bool   // it has default_server
	IsTLS     bool
	Names     []string // the server's server_name
	// Certificates are the paths in the server's ssl_certificate, or else in that of the http block.
	Certificates []string
}

// A Config has the listeners of nginx's configuration, in the order in which nginx reads them.
type Config struct {
	Files     []string
	Listeners []Listener
	Group     string // the group of the worker processes, or ""
}

// DefaultAt returns the listener that gets an address's requests for unknown names, or nil if no server listens there.
func (c Config) DefaultAt(address string) (found *Listener) {
	for i, l := range c.Listeners {
		takesPrecedence := found == nil || (l.IsDefault && !found.IsDefault)
		if l.Address == address && takesPrecedence {
			found = &c.Listeners[i]
		}
	}
	return found
}

// A parser reads the configuration without judging it: a file with mistakes gives the listeners that it can make out.
type parser struct {
	root     rootfs.Root
	replaced map[string]string // texts to assume in place of the host's files
	config   Config

	reading                              []string // the files that are being read, which ends a circle of includes
	blocks                               []string // the names of the open blocks
	serverFile                           string
	serverNames                          []string
	serverCertificates, httpCertificates []string
	serverStart                          int // the index of the open server's first listener
}

// Read reads nginx's configuration as it would be with some files replaced or added.
func Read(root rootfs.Root, replaced map[string]string) Config {
	p := parser{root: root, replaced: replaced}
	p.readFile(Dir + "/nginx.conf")
	for i, l := range p.config.Listeners {
		if len(l.Certificates) == 0 {
			p.config.Listeners[i].Certificates = p.httpCertificates
		}
	}
	return p.config
}

// tokenForm matches a comment, a quoted word, the end of a directive, or a bare word.
var tokenForm = pattern.Of(`#.*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[;{}]|(?:\$\{\w+\}|\\.|[^\s;{])+`)

// knownTokens has the tokens of each text that has been read. A run reads the whole configuration twice for each site, and once for each leaf.
var knownTokens sync.Map

func tokensOf(text string) []string {
	tokens, isKnown := knownTokens.Load(text)
	if !isKnown {
		tokens, _ = knownTokens.LoadOrStore(text, tokenForm().FindAllString(text, -1))
	}
	return tokens.([]string)
}

func (p *parser) readFile(file string) {
	if slices.Contains(p.reading, file) {
		return
	}
	p.reading, p.config.Files = append(p.reading, file), append(p.config.Files, file)
	text, isReplaced := p.replaced[file]
	if !isReplaced {
		text = p.root.Read(file)
	}
	var words []string
	for _, token := range tokensOf(text) {
		switch token[0] {
		case '#':
			continue
		case ';':
			p.directive(words)
		case '{':
			p.openBlock(file, words)
		case '}':
			p.closeBlock()
		default:
			words = append(words, strings.Trim(token, `"'`))
			continue
		}
		words = nil
	}
	p.reading = p.reading[:len(p.reading)-1]
}

func (p *parser) isInServer() bool { return slices.Equal(p.blocks, []string{"http", "server"}) }

func (p *parser) openBlock(file string, words []string) {
	p.blocks = append(p.blocks, strings.Join(words, " "))
	if p.isInServer() {
		p.serverFile, p.serverNames, p.serverCertificates, p.serverStart = file, nil, nil, len(p.config.Listeners)
	}
}

func (p *parser) closeBlock() {
	if p.isInServer() {
		if len(p.config.Listeners) == p.serverStart {
			p.directive([]string{"listen", "80"})
		}
		for i := p.serverStart; i < len(p.config.Listeners); i++ {
			p.config.Listeners[i].Names, p.config.Listeners[i].Certificates = p.serverNames, p.serverCertificates
		}
	}
	p.blocks = p.blocks[:max(0, len(p.blocks)-1)]
}

func (p *parser) directive(words []string) {
	switch {
	case len(words) < 2:
	case words[0] == "include":
		p.include(absolute(words[1]))
	case words[0] == "user" && len(p.blocks) == 0: // without a second word, the group has the user's name
		p.config.Group = words[len(words)-1]
	case words[0] == "server_name" && p.isInServer():
		p.serverNames = append(p.serverNames, words[1:]...)
	case words[0] == "ssl_certificate" && p.isInServer():
		p.serverCertificates = append(p.serverCertificates, absolute(words[1]))
	case words[0] == "ssl_certificate" && slices.Equal(p.blocks, []string{"http"}):
		p.httpCertificates = append(p.httpCertificates, absolute(words[1]))
	case words[0] == "listen" && p.isInServer():
		p.config.Listeners = append(p.config.Listeners, Listener{
			File: p.serverFile, Address: ListenAddress(words[1]), IsTLS: slices.Contains(words, "ssl"),
			IsDefault: slices.Contains(words, "default_server") || slices.Contains(words, "default"),
		})
	}
}

// absolute resolves a path of the configuration, as nginx does.
func absolute(file string) string {
	if path.IsAbs(file) {
		return file
	}
	return path.Join(Dir, file)
}

func (p *parser) include(glob string) {
	files := p.root.Glob(glob)
	for file := range p.replaced {
		if matches, _ := path.Match(glob, file); matches { // a bad pattern matches nothing
			files = append(files, file)
		}
	}
	slices.Sort(files)
	for _, file := range slices.Compact(files) {
		isHidden := strings.HasPrefix(path.Base(file), ".") && !strings.HasPrefix(path.Base(glob), ".")
		if !isHidden {
			p.readFile(file)
		}
	}
}

// ListenAddress gives all spellings of a listen directive's address one form: *:80 for 80, * and 0.0.0.0:80.
func ListenAddress(text string) string {
	if strings.Trim(text, "0123456789") == "" {
		return "*:" + text
	}
	if !strings.Contains(text, ":") || strings.HasSuffix(text, "]") {
		text += ":80"
	}
	if port, isAny := strings.CutPrefix(text, "0.0.0.0:"); isAny {
		return "*:" + port
	}
	return text
}

package facts

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/internal/system/rootfs"
	"golem/scrolls/pattern"
)

const nginxDir = "/etc/nginx"

// A listener is a listen directive of one of nginx's HTTP servers.
type listener struct {
	file      string // the file in which the server block begins
	address   string // like *:80 or [::]:443
	isDefault bool   // it has default_server
	isTLS     bool
	names     []string // the server's server_name
}

// An nginxConfig has the listeners of nginx's configuration, in the order in which nginx reads them.
type nginxConfig struct {
	files     []string
	listeners []listener
	group     string // the group of the worker processes, or ""
}

// defaultAt returns the listener that gets an address's requests for unknown names, or nil if no server listens there.
func (c nginxConfig) defaultAt(address string) (found *listener) {
	for i, l := range c.listeners {
		takesPrecedence := found == nil || (l.isDefault && !found.isDefault)
		if l.address == address && takesPrecedence {
			found = &c.listeners[i]
		}
	}
	return found
}

// An nginxParser reads the configuration without judging it: a file with mistakes gives the listeners that it can make out.
type nginxParser struct {
	root     rootfs.Root
	replaced map[string]string // texts to assume in place of the host's files
	config   nginxConfig

	reading     []string // the files that are being read, which ends a circle of includes
	blocks      []string // the names of the open blocks
	serverFile  string
	serverNames []string
	serverStart int // the index of the open server's first listener
}

// readNginx reads nginx's configuration as it would be with some files replaced or added.
func readNginx(root rootfs.Root, replaced map[string]string) nginxConfig {
	p := nginxParser{root: root, replaced: replaced}
	p.readFile(nginxDir + "/nginx.conf")
	return p.config
}

// nginxToken matches a comment, a quoted word, the end of a directive, or a bare word.
var nginxToken = pattern.Of(`#.*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[;{}]|(?:\$\{\w+\}|\\.|[^\s;{])+`)

func (p *nginxParser) readFile(file string) {
	if slices.Contains(p.reading, file) {
		return
	}
	p.reading, p.config.files = append(p.reading, file), append(p.config.files, file)
	text, isReplaced := p.replaced[file]
	if !isReplaced {
		text = p.root.Read(file)
	}
	var words []string
	for _, token := range nginxToken().FindAllString(text, -1) {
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

func (p *nginxParser) isInServer() bool { return slices.Equal(p.blocks, []string{"http", "server"}) }

func (p *nginxParser) openBlock(file string, words []string) {
	p.blocks = append(p.blocks, strings.Join(words, " "))
	if p.isInServer() {
		p.serverFile, p.serverNames, p.serverStart = file, nil, len(p.config.listeners)
	}
}

func (p *nginxParser) closeBlock() {
	if p.isInServer() {
		if len(p.config.listeners) == p.serverStart {
			p.directive([]string{"listen", "80"})
		}
		for i := p.serverStart; i < len(p.config.listeners); i++ {
			p.config.listeners[i].names = p.serverNames
		}
	}
	p.blocks = p.blocks[:max(0, len(p.blocks)-1)]
}

func (p *nginxParser) directive(words []string) {
	switch {
	case len(words) < 2:
	case words[0] == "include":
		p.include(words[1])
	case words[0] == "user" && len(p.blocks) == 0: // without a second word, the group has the user's name
		p.config.group = words[len(words)-1]
	case words[0] == "server_name" && p.isInServer():
		p.serverNames = append(p.serverNames, words[1:]...)
	case words[0] == "listen" && p.isInServer():
		p.config.listeners = append(p.config.listeners, listener{
			file: p.serverFile, address: listenAddress(words[1]), isTLS: slices.Contains(words, "ssl"),
			isDefault: slices.Contains(words, "default_server") || slices.Contains(words, "default"),
		})
	}
}

func (p *nginxParser) include(glob string) {
	if !path.IsAbs(glob) {
		glob = path.Join(nginxDir, glob)
	}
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

// listenAddress gives all spellings of a listen directive's address one form: *:80 for 80, * and 0.0.0.0:80.
func listenAddress(text string) string {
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

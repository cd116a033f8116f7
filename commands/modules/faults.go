package modules

import "strings"

// A securityFault is a fault of a released module that its present version no longer has.
type securityFault struct {
	module, description string
	// A copy has the fault if its file has the text, and lacks the cure.
	file, text, cure string
}

const (
	rootGetsEnv       = "root runs programs from the application's PATH, BASH_ENV and LD_PRELOAD"
	rootImportsCode   = "root imports Python modules from the application's code, outside pip's sandbox"
	uploadsRunScripts = "an uploaded HTML or SVG file runs scripts as the site"
	passesForgedHost  = "a visitor can forge the application's X-Forwarded-Host"
	servesDenied      = "visitors can read a directory whose .htaccess denies all"
	passesForeignHost = "a visitor can give the application any Host"
	codeIsReadable    = "every user of the host can read the application's code"
	liftsAddressLimit = "the input users lifts the host's limit on a user's addresses"
)

// securityFaults goes by the text of a copy, because one version of golem may have shipped several of a module.
var securityFaults = []securityFault{
	{"app", rootGetsEnv, "release.hcl", "EnvironmentFile", "StandardInput"},
	{"python-app", rootGetsEnv, "main.hcl", `"-+${local.release} link"`, "StandardInput"},
	{"python-app", rootImportsCode, "make-venv.sh", "-m venv", "-I -m venv"},
	{"site", uploadsRunScripts, "site.conf.tftpl", "in static", "sandbox"},
	{"site", passesForgedHost, "site.conf.tftpl", "proxy_pass", "forwarded_params"},
	{"site", servesDenied, "site.conf.tftpl", "server_name", "deny_rules"},
	{"site", passesForeignHost, "site.conf.tftpl", "proxy_pass", "${other_names}"},
	{"python-app", codeIsReadable, "main.hcl", `directory "data"`, `directory "private"`},
	{"sshd", liftsAddressLimit, "main.hcl", "var.users", `"AllowUsers ${name}@"`},
}

// SecurityFaults describes the known security faults of the files that a copy was made from.
func (c *Copy) SecurityFaults() (descriptions []string) {
	for _, f := range securityFaults {
		text := c.base[f.file]
		if f.module == c.Module.Name && strings.Contains(text, f.text) && !strings.Contains(text, f.cure) {
			descriptions = append(descriptions, f.description)
		}
	}
	return descriptions
}

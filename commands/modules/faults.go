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
)

// securityFaults goes by the text of a copy, because one version of golem may have shipped several of a module.
var securityFaults = []securityFault{
	{"app", rootGetsEnv, "release.hcl", "EnvironmentFile", "StandardInput"},
	{"python-app", rootGetsEnv, "main.hcl", `"-+${local.release} link"`, "StandardInput"},
	{"python-app", rootImportsCode, "make-venv.sh", "-m venv", "-I -m venv"},
	{"site", uploadsRunScripts, "site.conf.tftpl", "in static", "sandbox"},
	{"site", passesForgedHost, "site.conf.tftpl", "proxy_pass", "forwarded_params"},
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

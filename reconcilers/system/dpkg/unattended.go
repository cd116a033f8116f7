package dpkg

// Unattended is the environment of golem's calls of apt: packages ask no questions, and needrestart restarts no service.
var Unattended = []string{
	"DEBIAN_FRONTEND=noninteractive", "DEBIAN_PRIORITY=critical", "DEBCONF_NONINTERACTIVE_SEEN=true",
	"NEEDRESTART_MODE=l", "NEEDRESTART_SUSPEND=1", "APT_LISTCHANGES_FRONTEND=none",
	"UCF_FORCE_CONFFOLD=", // with a value, ucf keeps even a file that nobody has edited
}

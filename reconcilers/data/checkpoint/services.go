package checkpoint

import (
	"strings"

	"golem/internal/pattern"
)

// ProjectPrefix begins the name of a compose project among the names of services.
const ProjectPrefix = "compose:"

// userInfix stands between a unit and its user, as in a plan. No unit's name has a space.
const userInfix = " of "

// UserUnit returns the name of a user's unit among the names of services, like "web.service of ada".
func UserUnit(unit, user string) string { return unit + userInfix + user }

// CutUser is the inverse of UserUnit. The user is "" for any other name.
func CutUser(name string) (unit, user string) {
	unit, user, _ = strings.Cut(name, userInfix)
	return unit, user
}

var (
	accessUnit = pattern.Of(`^(sshd?|dropbear|dbus|networking|NetworkManager|dhcpcd|nftables|ufw|firewalld|netfilter-persistent|fail2ban|` +
		`tailscaled|docker|containerd|(systemd|golem|getty|wg-quick|openvpn)[^.]*)\.|\.(mount|automount|swap|target|slice)$|@\.`)
	databaseUnit = pattern.Of(`^(postgresql|mariadb|mysql)[.@]\S*$`) // of the system, and not of a user
)

// IsAccessUnit reports whether the host could not be reached or protected without a unit. No checkpoint stops such a unit.
func IsAccessUnit(name string) bool { return accessUnit().MatchString(name) }

// IsDatabaseUnit reports whether a unit is a server that golem needs to dump or load a database.
func IsDatabaseUnit(name string) bool { return databaseUnit().MatchString(name) }

// A KilledError is the result of a Services.Stop that has stopped all services, but had to kill some. It has a sentence for each.
type KilledError []string

func (e KilledError) Error() string { return strings.Join(e, " ") }

package checkpoint

import (
	"strings"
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

// A KilledError is the result of a Services.Stop that has stopped all services, but had to kill some. It has a sentence for each.
type KilledError []string

func (e KilledError) Error() string { return strings.Join(e, " ") }

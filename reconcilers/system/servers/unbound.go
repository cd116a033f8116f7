package servers

import (
	"golem/internal/pattern"
	"golem/reconcilers/system/settle"
)

var _ = add(&Server{
	Name: "Unbound", Units: "unbound", Settings: "/etc/unbound/unbound.conf", Loads: pattern.Of(`^\s*(zonefile|root-hints):`),
	Load: Load{
		Reach: SomeSettings, Syntax: lineSyntax{comments: "#", trailing: "#", signs: ":"}.read,
		Starts: []Start{{What: "its addresses and ports", Names: "interface ip-address port"}},
	},
	AtRest: settle.Server{Program: "unbound"},
})

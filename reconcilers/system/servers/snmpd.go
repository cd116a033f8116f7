package servers

import (
	"slices"
	"strings"
)

var snmpd = &Server{
	Name: "snmpd", Units: "snmpd", Settings: "/etc/snmp/snmpd.conf /etc/snmp/snmpd.local.conf /usr/share/snmp/snmpd.conf",
	// snmpd.conf(5) marks none. A reload calls each directive's handler again (update_config in agent/agent_read_config.c).
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: wordSyntax,
		Starts: []Start{
			{
				What:  "its addresses, user and engine, and AgentX",
				Names: "agentaddress agentuser agentgroup engineid* master agentxsocket agentxperms smuxsocket ifmib_max_num_ifaces",
			},
			{What: "a removed value like `sysLocation`", Find: func(c *Change) ([]Setting, error) { return c.Removed(snmpdValues), nil }},
		},
		// A reload forgets the old lines of these directives.
		Reloads: "include* rocommunity* rwcommunity* rouser rwuser com2sec* group view access setaccess authcommunity authuser authgroup " +
			"authaccess createuser trapsink trap2sink informsink trapsess trapcommunity proc procfix disk load swap file logmatch " +
			"exec sh extend* execfix pass pass_persist proxy ignoredisk ignoremount " + snmpdValues,
		Costs: []Cost{{Loss: "forgets the table rows that a manager has created", While: "somebody has write access", Applies: grantsSNMPWrites}},
	},
}

var _ = Add(snmpd)

// snmpdValues are the directives whose handlers set a value, and never reset it.
const snmpdValues = "sysdescr syslocation syscontact sysname sysservices sysobjectid authtrapenable maxgetbulk* dontlogtcpwrappersconnects " +
	"skipnfsinhostresources realstorageunits storageusenfs agentxtimeout agentxretries"

func grantsSNMPWrites(c *Change) (bool, error) {
	return slices.ContainsFunc(c.Before, func(s Setting) bool {
		const writeView = 6 // access GROUP CONTEXT MODEL LEVEL PREFIX READ WRITE NOTIFY
		if words := strings.Fields(s.Value); s.Is("access") {
			return len(words) > writeView && words[writeView] != "none"
		}
		return s.Is("rwcommunity* rwuser") || (s.Is("auth* setaccess") && strings.Contains(s.Value, "write"))
	}), nil
}

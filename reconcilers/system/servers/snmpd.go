package servers

var _ = add(&Server{
	Name: "snmpd", Units: "snmpd", Settings: "/etc/snmp/snmpd.conf /etc/snmp/snmpd.local.conf",
	Load: Load{
		Unasked: Reload, Reach: SomeSettings, Syntax: wordSyntax,
		Starts: []Start{{What: "its addresses and ports", Names: "agentaddress"}},
	},
})

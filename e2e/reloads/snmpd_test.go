package reloads

const (
	snmpAsOffice = " -v2c -c office -On -r 0 -t 5 127.0.0.1 "
	snmpName     = " -r 0 -t 0.5 127.0.0.1 .1.3.6.1.2.1.1.5.0 2>&1"
	// snmpView is the status of a row in the table of views.
	snmpView = " -v2c -c private 127.0.0.1 .1.3.6.1.6.3.16.1.5.2.1.6.1.120.2.1.3 "
)

func snmpWalk(oid string) string { return "snmpwalk" + snmpAsOffice + oid }

// snmpTrap prints whether a request with a wrong community makes snmpd send a trap.
const snmpTrap = `timeout 1 nc -ul 127.0.0.1 1162 | grep -aom1 traps | head -1 & sleep 0.2; snmpget -v2c -c wrong` + snmpName + "; wait"

var newLocation = change{name: "sysLocation", from: "the Dock", to: "the Shore", shows: snmpWalk(".1.3.6.1.2.1.1.6"), isCommon: true}

var _ = add(server{
	name: "snmpd", unit: "snmpd", file: "/etc/snmp/snmpd.conf",
	setup: `printf '%s\n' 'rocommunity office 127.0.0.1' 'sysName old' 'authtrapenable 1' 'maxGetbulkRepeats 50' \
	'createUser ann SHA password1 AES password2' >>/etc/snmp/snmpd.conf
printf '#!/bin/sh\necho $2; echo string; echo passed\n' >/srv/pass
printf '#!/bin/sh\nwhile read c; do [ $c = PING ] && echo PONG && continue; read o; /srv/pass -g $o; done\n' >/srv/persist; chmod +x /srv/p*`,
	ready:  "snmpget -v2c -c office" + snmpName,
	says:   snmpWalk(".1.3.6.1.2.1.4.34.1.3") + "; " + snmpWalk(".1.3.6.1.2.1.2.2.1.2"),
	source: "snmpd -H of version 5.9.3, shuffled: the first that a manager or ss shows, without write access; then the addresses and common ones",
	settings: []change{
		{add: "trapsink 127.0.0.1:1162 traps", shows: snmpTrap},
		{add: "agentXSocket tcp:127.0.0.1:705"},
		{add: "rocommunity other 127.0.0.1", shows: "snmpget -v2c -c other" + snmpName, isCommon: true},
		{name: "authtrapenable", from: "authtrapenable 1", to: "authtrapenable 2", shows: snmpWalk(".1.3.6.1.2.1.11.30")},
		{add: "trapsess -v2c -c traps 127.0.0.1:1162", shows: snmpTrap},
		{add: "view systemonly included .1.3.6.1.2.1.2.1", shows: "snmpget -v2c -c public 127.0.0.1 .1.3.6.1.2.1.2.1.0", isCommon: true},
		{name: "sysServices", from: "sysServices    72", to: "sysServices 76", shows: snmpWalk(".1.3.6.1.2.1.1.7")},
		{add: "pass .1.3.6.1.4.1.8072.9999 /srv/pass", shows: "snmpget" + snmpAsOffice + ".1.3.6.1.4.1.8072.9999.1"},
		{add: "pass_persist .1.3.6.1.4.1.8072.9999 /srv/persist", shows: "snmpget" + snmpAsOffice + ".1.3.6.1.4.1.8072.9999.1"},
		{name: "sysName", from: "sysName old", to: "sysName new", shows: snmpWalk(".1.3.6.1.2.1.1.5")},
		{name: "no sysName", from: "sysName old", shows: snmpWalk(".1.3.6.1.2.1.1.5")},
		{add: "rouser ann priv", shows: "snmpget -v3 -u ann -l authPriv -a SHA -A password1 -x AES -X password2" + snmpName, isCommon: true},
		{add: "include_ifmib_iface_prefix eth", shows: snmpWalk(".1.3.6.1.2.1.31.1.1.1.1")},
		{
			add:   "com2sec site 127.0.0.1 other\ngroup sites v2c site\naccess sites \"\" any noauth exact systemonly none none",
			shows: "snmpget -v2c -c other" + snmpName,
		},
		{name: "maxGetbulkRepeats", from: "Repeats 50", to: "Repeats 2", shows: "snmpbulkget -Cr9" + snmpAsOffice + ".1.3.6.1.2.1.1 | wc -l"},
		{name: "agentaddress", from: "127.0.0.1,[::1]", to: "127.0.0.1"},
		{name: "master", from: "master  agentx"},
		{add: "agentXPerms 0660 0755 root users"},
		newLocation,
		{add: "extend site /bin/echo served", shows: snmpWalk(".1.3.6.1.4.1.8072.1.3.2.3.1.1") + " | grep STRING", isCommon: true},
		{add: "proc snmpd 3 1", shows: snmpWalk(".1.3.6.1.4.1.2021.2.1.2"), isCommon: true},
		{add: "swap 12345", shows: snmpWalk(".1.3.6.1.4.1.2021.4.12")},
		{add: "load 50 40 30", shows: snmpWalk(".1.3.6.1.4.1.2021.10.1.4")},
	},
	clients: clients{quick: "snmpget" + snmpAsOffice + ".1.3.6.1.2.1.1.5.0 | grep old"},
	trials: []trial{
		{name: "in use", change: newLocation},
		{
			name: "with write access", setup: "echo rwcommunity private 127.0.0.1 >>/etc/snmp/snmpd.conf", change: newLocation,
			state: "snmpset" + snmpView + "i 4", keeps: "snmpget" + snmpView + "| grep INTEGER", loss: "forgets the table rows",
		},
	},
})

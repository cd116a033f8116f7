package lives

// A need is the part of the thing that a use depends on.
type need int

const (
	program need = iota // the package's program or key
	account             // the user or group, by its name
	number              // the account's number: the next new account would get its rights
	data                // bytes that must stay, whatever goes
)

// A use is what somebody does with the thing. Its scripts run in the host's root, and write only to relative paths. $U and $G are
// the numbers of the account, and ON runs a command only on a booted host.
type use struct {
	name  string
	needs need
	do    string
	works string // fails if the use is broken
	who   string // how a plan names the user of the program
	// elsewhere fails if the data outside /var/lib/alder is gone.
	elsewhere string
	// booted says that a host in memory cannot do it.
	booted bool
}

const prelude = `umask 022
U=$(grep ^alder: etc/passwd | cut -d: -f3) G=$(grep ^alder: etc/group | cut -d: -f3) UNITS=etc/systemd/system
put() { mkdir -p "${1%/*}"; printf "$2\n" >>"$1"; }
`

const hasProgram, hasUser = "test -e usr/bin/alder", `test -n "$U"`

// uses are done in this order.
var uses = []use{
	{
		name: "unit", needs: program, who: "report.service", works: hasProgram + "; ON systemctl start report",
		do: `put $UNITS/report.service '[Service]\nType=oneshot\nExecStart=/usr/bin/alder'; ON systemctl daemon-reload`,
	},
	{name: "job", needs: program, who: "/etc/cron.d/nightly", works: hasProgram, do: `put etc/cron.d/nightly '@daily root alder --all'`},
	{
		name: "shell", needs: program, who: "user sam", works: hasProgram,
		do: `put etc/passwd sam:x:3000:100::/:/usr/bin/alder; put etc/shadow 'sam:*:20000:0:99999:7:::'`,
	},
	{name: "setting", needs: program, who: "/etc/shop.conf", works: "test -s etc/alder/key", do: `put etc/shop.conf 'key_file = /etc/alder/key'`},
	{name: "fstab", needs: program, who: "/mnt/tool", works: hasProgram, do: `put mnt/tool ''; put etc/fstab '/usr/bin/alder /mnt/tool none bind,noauto'`},
	{
		name: "process", needs: account, booted: true, works: hasUser + "; systemctl is-active worker",
		do: `systemd-run -q --unit worker -p Type=exec --uid $U sleep 3600`,
	},
	{
		name: "drop-in", needs: account, works: hasUser + "; ON systemctl start tidy",
		do: `put $UNITS/tidy.service '[Service]\nType=oneshot\nExecStart=/bin/true'; put $UNITS/tidy.service.d/as.conf '[Service]\nUser=alder'
ON systemctl daemon-reload`,
	},
	{name: "cron", needs: account, works: hasUser, do: `put etc/cron.d/tidy '@daily alder true'`},
	{name: "sudoers", needs: account, works: hasUser, do: `put etc/sudoers.d/ops 'ann ALL=(alder) /bin/true'`},
	{name: anotherScroll, needs: account, works: hasUser},
	{
		name: "override", needs: number, works: `test -n "$G"; grep -q /srv/logs var/lib/dpkg/statoverride`,
		do: `put var/lib/dpkg/statoverride 'root alder 750 /srv/logs'`,
	},
	{name: "owner", needs: number, works: `test "$(stat -c %u srv/upload)" = "$U"`, do: `put srv/upload x; chown $U srv/upload`},
	{name: "group", needs: number, works: `test "$(stat -c %g etc/shop.env)" = "$G"`, do: `put etc/shop.env x; chgrp $G etc/shop.env`},
	{
		name: "acl", needs: number, booted: true, works: "setpriv --reuid alder ls srv/payroll",
		do: `mkdir -m 700 srv/payroll; echo "a+ /srv/payroll - - - - u:alder:rwx" | systemd-tmpfiles --create -`,
	},
	{name: "rows", needs: data, works: "grep -q row var/lib/alder/rows", do: `put var/lib/alder/rows row; chown $U var/lib/alder/rows`},
	{
		name: "inner-link", needs: data, works: "grep -q row var/lib/alder/main/table", elsewhere: "grep -q row srv/disk/main/table",
		do: `put srv/disk/main/table row; chown -R $U srv/disk/main; ln -s ../../../srv/disk/main var/lib/alder/main`,
	},
	{
		name: "move", needs: data, works: "test -L var/lib/alder; grep -q row var/lib/alder/moved", elsewhere: "grep -q row srv/disk/alder/moved",
		do: `put var/lib/alder/moved row; mkdir -p srv/disk; cp -a var/lib/alder srv/disk; rm -r var/lib/alder; ln -s ../../srv/disk/alder var/lib/alder`,
	},
	{name: toolAgain, needs: data, works: `test "$(sed -n 's/^  name = //p' etc/base/menu)" = "$(ls usr/share/base/menu)"; test -e usr/bin/cedar`},
}

// These uses run golem or apt, which no script of a running golem can.
const anotherScroll, toolAgain = "scroll", "tool"

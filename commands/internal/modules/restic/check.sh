# shellcheck shell=bash disable=SC2154
# The check that golem status makes. It does not contact the repository.

# The system keeps its own state in these directories of /var/lib. A new host makes that state anew.
system_state=(
	acme-challenge amazon apport apt apt-listchanges aspell chrony cloud cni command-not-found containerd dbus dhcp dhcpcd dictionaries-common
	dkms dpkg emacsen-common exim4 fail2ban fwupd ghostscript golem golem-restic google grub ieee-data initramfs-tools ispell landscape
	lastlog letsencrypt locales logrotate man-db misc mlocate nfs nginx NetworkManager ntp ntpsec os-prober PackageKit pam php plocate
	plymouth polkit-1 postfix private/systemd python sgml-base shim-signed smartmontools snapd sudo systemd 'ubuntu-*' ucf udisks2
	unattended-upgrades 'update-*' usbutils vim waagent wtmpdb xml-core apache2 docker containers
)

# find_uncovered prints the databases and the directories with files that no item saves or ignores.
find_uncovered() {
	local path name roots=() skipped=(-name '*.before-restore-[0-9]*' -o -name '*.golem-restoring' -o -name index.nginx-debian.html)
	for name in "${system_state[@]}"; do skipped+=(-o -path "/var/lib/$name"); done
	{
		for name in $(names_in $items); do paths_of "$name"; done
		known_names
	} | sed -n '\|^/|p' | while IFS= read -r path; do
		[ ! -e "$path" ] || skipped+=(-o -samefile "$(realpath "$path")")
	done
	all_fields code | while IFS= read -r path; do skipped+=(-o -path "$path/*" -type f -user root); done
	for path in /srv /opt /home /data /var/{www,lib,mail,vmail} /var/lib/{docker,containers/storage}/volumes/*/_data; do
		[ ! -d "$path" ] || roots+=("$path")
	done
	# Files may go while find reads their directory. The files of packages are no data.
	{ find -H "${roots[@]}" '(' -path '*/home/*/.*' -o "${skipped[@]}" ')' -prune -o -type f -size +0 -print0 2>/dev/null || true; } | tr '\n\0' '?\n' |
		LC_ALL=C awk 'NR == FNR { shipped[$0]; next } !($0 in shipped)' <(echo && grep -rhE --include='*.list' '^/(srv|opt|var)/' /var/lib/dpkg/info) - |
		LC_ALL=C sed -En 's#^(/var/lib/(docker|containers/storage)/volumes/[^/]+/_data|/var/(www|lib|lib/private)/[^/]+|/(srv|opt|home)/[^/]+|/(srv|data)|/var/(www|v?mail))/.*#\1#p' |
		uniq | sort -u
	for name in $(names_in $items); do call "$name" list-databases; done | sort -u | sed 's/^/database:/' | without_known
}

known_names() {
	all_fields path
	all_fields covers
	all_fields ignore
	printf '%s\n' "${ignore[@]}" "$directory"
}

without_known() { grep -avxFf <(known_names) || [ $? = 1 ]; }

# is_overdue: a scheduled backup is two hours late, or a day if one is running. Without a schedule, one is due each day.
is_overdue() {
	local last due grace=7200
	last=$(stat -c %Y $state/succeeded)
	due=@$((last + 86400))
	[ -z "$schedule" ] || due=$(systemd-analyze calendar --base-time="@$last" "$schedule" | sed -En 's/^ *(Next elapse|\(in UTC\)): //p' | tail -n 1)
	flock --shared --nonblock $state true || grace=86400
	[ "$due" != never ] && (($(date +%s --date="$due") + grace < $(date +%s)))
}

# The list of uncovered data is that of the last backup. A fresh list would fail the run that adds a server, as a worse host.
check() {
	local reason uncovered path
	[[ ! -e $state/read-only || -n $(pending_names) ]] || return 0
	reason=$(reason_not_to_write)
	[ -z "$reason" ] || fail "$reason"
	[ ! -e $state/failure ] || fail "$(grep . $state/failure || echo "The last backup failed: the disk of $state is full.")"
	has_backup || fail "This host has no backup yet in this repository. Make one: golem-restic run"
	! is_overdue || fail "The last whole backup is $(age_of "@$(stat -c %Y $state/succeeded)"). Make one: golem-restic run"
	[ ! -e $state/left-out ] || fail "$(sort -u $state/left-out | paste -sd' ') If that is right, delete $state/left-out."
	uncovered=$(read_state uncovered | without_known | paste -sd, | sed 's/,/, /g')
	[ -z "$uncovered" ] || fail "No backup covers $uncovered. Add each to the input paths or ignore, and run: golem-restic run"
	[ ! -e $items/paths ] || [ $items/paths -nt $state/succeeded ] || field paths path | while IFS= read -r path; do
		[ -e "$path" ] || fail "The input paths names $path, which does not exist."
	done
}

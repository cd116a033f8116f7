#!/bin/sh
# Managed by golem. "golem-after-updates [PATTERN...]" finds the services that still run a replaced program or library.
# It restarts those that match a pattern, and asks for a reboot if any is left.
set -eu

outdated() {
	printf '%s\n' /proc/[0-9]*/maps | xargs grep -lsE ' r-xp .* (/usr)?/(s?bin|lib[^/]*|opt)/.* \(deleted\)$' | sed 's/maps$/cgroup/' |
		xargs -r grep -hsE '^[0-9]+:(name=systemd)?:/system\.slice/.*\.service$' | sed 's|.*/||' | grep -v '^apt-daily' | sort -u
}

status=0
for unit in $(outdated); do
	for pattern; do
		case $unit in $pattern | $pattern.service)
			echo "Restarting $unit."
			systemctl try-restart "$unit" || status=1
			break
			;;
		esac
	done
done

left=$(outdated | paste -sd' ')
if [ -n "$left" ]; then
	echo "A reboot is needed, because old code runs in: $left"
	touch /run/reboot-required

	# unattended-upgrades would see that file only tomorrow.
	reboots=false with_users=true at=now setting=Unattended-Upgrade::Automatic-Reboot
	eval "$(apt-config shell reboots $setting/b with_users $setting-WithUsers/b at $setting-Time)"
	if $reboots && { $with_users || [ -z "$(users)" ]; }; then
		shutdown -r "$at"
	fi
fi
exit $status

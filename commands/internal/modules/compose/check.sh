#!/bin/sh
# Managed by golem.
#
#   golem-compose-check PROJECT started [SERVICE...]   succeeds if each service has a container that runs, or has done its job
#   golem-compose-check PROJECT healthy [SERVICE...]   the same, and they stay up; waits for their health checks
set -eu
project=$1 wanted=${2:-healthy}
shift $(($# > 1 ? 2 : 1))
listed="^($(IFS='|' && echo "${*:-.*}")):" # compose does not start the others, like those of a profile

fail() {
	echo "$*" >&2
	exit 1
}

containers() {
	docker ps --all --filter "label=com.docker.compose.project=$project" --filter label=com.docker.compose.oneoff=False "$@"
}

look() { all=$(containers --format '{{.Label "com.docker.compose.service"}}: {{.Status}}'); }

any() { echo "$all" | grep -qE "$1"; }

refuse() { ! any "$1" || fail "$(echo "$all" | grep -E "$1")"; }

# A job and a stopped server both exit with 0. Only docker's own file says that somebody stopped a container.
refuse_stopped() {
	for id in $(containers --quiet --filter status=exited); do
		docker inspect --format '{{index .Config.Labels "com.docker.compose.service"}} {{.HostConfig.RestartPolicy.Name}}. {{.HostnamePath}}' "$id" | {
			read -r service policy path
			echo "$service:" | grep -qE "$listed" || exit 0
			case $policy in always. | unless-stopped.) fail "$service: stopped" ;; esac
			! grep -qs '"HasBeenManuallyStopped":true' "${path%/*}/config.v2.json" || fail "$service: stopped"
		}
	done
}

# A question would start docker, through its socket.
systemctl is-active --quiet docker.service || fail "docker.service does not run."

young=': Up (Less than a|[12]) second'
down=' (Created|Dead|Exited \([1-9])'
broken=$listed$down
look
if [ "$wanted" = healthy ]; then
	broken=":$down|: Restarting|$young|\((unhealthy|Paused)\)"
	if any "$young"; then
		sleep 3 # a container that is still young afterwards was restarted
		look
	fi
	while any 'health: starting' && ! any "$broken"; do
		sleep 1
		look
	done
fi

[ -n "$all" ] || fail "The project $project has no container."
for service; do
	any "^$service: " || fail "$service: no container"
done
refuse "$broken"
if any ': Exited'; then refuse_stopped; fi

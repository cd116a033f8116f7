#!/bin/sh
# pull.sh apply: fetch the branch, verify it, and apply it. Only golem-pull.service runs this, so never two at once.
# pull.sh check: fetch and verify in a temporary directory.
set -eu
action=$1
. /etc/default/golem-pull
export HOME=/root GIT_TERMINAL_PROMPT=0

temp=$(mktemp -d)
trap 'rm -rf "$temp"' EXIT
trap 'exit 1' HUP INT TERM
fail() { echo "error: $1" >&2; exit 1; }

fetch() {
	git init --quiet --initial-branch=main && git config remote.origin.url "$repository" &&
		timeout 10m git -c gc.autoDetach=false fetch --quiet --no-tags "$@" origin "+refs/heads/$branch:refs/pulled"
}

# verify trusts only the given keys, and not root's keyring.
verify() (
	git cat-file -e "refs/pulled:./$path" 2>/dev/null || fail "$branch has no $path"
	[ -n "$ssh_keys$pgp_keys" ] || return 0
	export GNUPGHOME="$temp"
	echo no-autostart >"$temp/gpg.conf"
	printf '%s\n' "$ssh_keys" >"$temp/signers"
	[ -z "$pgp_keys" ] || printf '%s\n' "$pgp_keys" | gpg --batch --quiet --import
	git -c gpg.ssh.allowedSignersFile="$temp/signers" verify-commit refs/pulled 2>/dev/null ||
		fail "commit $(git rev-parse --short refs/pulled) of $branch is not signed by one of the keys; push a signed commit"
)

if [ "$action" = check ]; then
	command -v golem >/dev/null || fail "golem is not installed on this host; declare its package"
	cd "$temp"
	fetch --depth 1
	verify
	exit
fi

update() {
	fetch || return
	verify || exit
	git checkout --quiet --force --detach refs/pulled && git clean --quiet -ffdx
}

# If the repository answers and the update fails all the same, a crash has damaged the checkout.
timeout 10m git ls-remote --exit-code -- "$repository" "refs/heads/$branch" >/dev/null || fail "cannot read $branch of $repository"
cd /var/cache/golem-pull || exit
update || { find /var/cache/golem-pull/ -mindepth 1 -delete; update; }
rm -rf "$temp"
exec golem apply --auto-approve --quiet --no-repeat --ff-only --lock-timeout 5m "$@" "./$path"

#!/bin/sh
# Installs golem for a job, and the keys that the job's environment gives it.
set -eu
cd "$RUNNER_TEMP"
mkdir -p bin
curl --fail --silent --show-error --location --output bin/golem "$GOLEM_URL"
echo "$GOLEM_SHA256  bin/golem" | sha256sum --check --quiet
chmod +x bin/golem
echo "$PWD/bin" >>"$GITHUB_PATH"
[ -n "${SSH_KEY:-}" ] || exit 0

umask 077
mkdir -p ~/.ssh
printf '%s\n' "$SSH_KEY" >~/.ssh/golem_key
echo 'IdentityFile ~/.ssh/golem_key' >>~/.ssh/config
printf '%s\n' "$KNOWN_HOSTS" >>~/.ssh/known_hosts
[ -n "${AGE_KEY:-}" ] || exit 0

printf '%s\n' "$AGE_KEY" >age-key.txt
echo "GOLEM_IDENTITY=$PWD/age-key.txt" >>"$GITHUB_ENV"

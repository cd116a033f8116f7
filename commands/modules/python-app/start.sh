#!/bin/sh
# Managed by golem. start [--env-from-stdin] PROGRAM [ARGUMENT...]
# Runs a program in the release of the working directory. Links are resolved first, so the program keeps this release after a switch.
cd -P . || exit
# A unit has no EnvironmentFile, because its steps that run as root would get the variables, too.
if [ "$1" = --env-from-stdin ]; then
  shift
  set -a
  eval "$(cat)"
  set +a
  exec </dev/null
fi
[ ! -L ../venv ] || PATH=$(cd -P ../venv && pwd)/bin:$PATH || exit
[ ! -s ../commit ] || { read -r GOLEM_COMMIT <../commit && export GOLEM_COMMIT; }
exec "$@"

# `sh probe.sh COMMAND...` sources .env, and runs the command.
set -a
. ./.env
exec "$@"

# This precedes startup-ports.sh with `habitat.sh/ready-port: auto`. A service that has run for 30 s passes without its
# declared ports, because one may be optional, or open only on the leader.

# shellcheck disable=SC2154 # startup.sh sets `age`.
[ $age -lt __MAX_TICKS__ ] || exit 0

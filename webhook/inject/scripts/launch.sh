# This runs at each start of the container, if the pod needs one of the steps in the other launch-* files.
#
# `hab sup run` executes the program in HAB_LAUNCH_BINARY instead of its launcher. This script takes that place, takes
# its steps, and runs `hab sup` again. So the container's command and args stay as they are.

unset HAB_LAUNCH_BINARY
__STEPS__
command -v hab >/dev/null && exec hab sup "$@"

# An image's own entrypoint may have called `hab` by its path.
# shellcheck disable=SC2093 # The first match is enough.
for hab in /hab/pkgs/*/hab/*/*/bin/hab; do exec "$hab" sup "$@"; done

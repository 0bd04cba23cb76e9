# This runs at each start of the container, if the pod needs one of the steps in the other launch-* files.
#
# `hab sup run` executes the program in HAB_LAUNCH_BINARY instead of its launcher. This script takes that place, takes
# its steps, and runs `hab sup` again. So the container's command and args stay as they are.

unset HAB_LAUNCH_BINARY
__STEPS__
# An image's own entrypoint may have called `hab` by its path. Biome calls it `bio`.
for hab in hab /hab/pkgs/*/hab/*/*/bin/hab bio; do command -v "$hab" >/dev/null && exec "$hab" sup "$@"; done
# This is what each of them would run (components/hab/src/command/launcher.rs). Without it, the error names `hab`.
for launcher in /hab/pkgs/*/*-launcher/*/*/bin/*-launch; do :; done
[ -e "$launcher" ] || launcher=hab
exec "$launcher" "$@"

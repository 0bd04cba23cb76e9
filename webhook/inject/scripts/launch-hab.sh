# The end of launch.sh, which becomes the launcher.

# An image's own entrypoint may have called `hab` by its path. Biome calls it `bio`.
for hab in hab /hab/pkgs/*/hab/*/*/bin/hab bio; do command -v "$hab" >/dev/null && exec "$hab" sup "$@"; done
# This is what each of them would run (components/hab/src/command/launcher.rs). Without it, the error names `hab`.
for launcher in /hab/pkgs/*/*-launcher/*/*/bin/*-launch; do :; done
[ -e "$launcher" ] || launcher=hab
exec "$launcher" "$@"

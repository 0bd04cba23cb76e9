#!/bin/sh
# Imitate the entrypoint of an exported image, which dispatches on $1 (testbed/supervisor.md#images).
case "$1" in -*) set -- run acme/web "$@" ;; esac
exec hab sup "$@"

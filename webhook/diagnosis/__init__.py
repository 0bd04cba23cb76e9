"""Examine installations, rings, pods and certificates, and explain injections.

Each subpackage has the logic of one command: `rings` of `status`, and `check`, `doctor` and `explain` of the commands
with those names. `certificates` serves `certs status`, and `switchover` the command that moves a leader. Most results
are lists of `Finding` (webhook/findings/model.py). The commands themselves are in webhook/cli/commands, and the
layout of their reports is in webhook/cli/output.
"""

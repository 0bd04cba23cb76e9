"""Examine installations, rings, pods and certificates, and explain injections.

Each subpackage has the logic of one command: `status`, `check`, `doctor` and `explain`.
`certificates` serves `certs status`, and `switchover` the command that moves a leader. Most results are lists
of `Finding`. webhook/cluster reads the objects for them, the commands themselves are in webhook/cli/commands, and the
layout of their reports is in webhook/cli/output.
"""

"""Drain, reboot, shut down, and lose the nodes of a small application, as docs/node-maintenance.md describes."""

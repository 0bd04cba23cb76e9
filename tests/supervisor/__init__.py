"""The model of the Supervisor, as docs/notes/supervisor.md has it, and tests that hold it to what real ones did.

Contract tests start it in injected pods, tests/controller/rings/model runs it in virtual time, and tests/standin behind
real sockets.
"""

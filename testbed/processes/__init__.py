"""Run `habitat-webhook` for tests, benchmarks and the demo.

`command_line` runs a command in the current process. `role.RoleProcess` runs a long-lived role in a child process, and
reads its log and metrics; `server` and `controller` specialize it. `forked` starts such a child quickly, and `inpod`
starts it with the environment of a pod. `faulty_serve` and `burst` provoke failures and load. `admission` registers a
running webhook with an API server.
"""

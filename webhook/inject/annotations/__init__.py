"""Declare each `habitat.sh/*` annotation once, and resolve a pod's annotations into a SupervisorSpec.

To add an annotation, add a field to `Options` in `options.py`. Its value has one of the kinds in `kinds.py`.

`resolve.py` builds the `SupervisorSpec` (`spec.py`) of a pod in four steps:

- `layers.py` combines the annotations with the values of the policy and the namespace.
- `overrides.py` applies what the container sets itself. `command_line.py` parses its args, and `variables.py` its
  environment.
- `consistency.py` reports settings that contradict each other, and `peerless.py` those that need peers.
- `compliance.py` checks the result against the demands of the policy (`demands.py`).

Each step adds problems and warnings to one `ProblemCollector` (`problems.py`), so that the user sees all of them at
once. `suggestions.py` guesses what was meant by an invalid value.
"""

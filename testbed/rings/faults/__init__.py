"""Check the rules of leadership in random histories of faults, operations, and edits.

A `history` is plain data that follows from a seed. The `runner` plays it in `testbed.rings.model.cluster`: `actions`
carries out its steps, a `client` writes to the leader, and the `judge` watches. The runner also shrinks a history that
fails, and `story` describes it. `mutations` shows that the histories find small mistakes in the controller.

Run `make test-faults` and `make test-mutations`, or `python -m testbed.rings.faults --help`.
"""

"""Check the rules of leadership in random histories of faults, operations, and edits.

A `history` is plain data that follows from a seed. The `runner` plays it in `testbed.rings.model.cluster`: `actions`
carries out its steps, and a `person` helps where the manual says. `clients` and `consequences` collect the `facts`, by
which `safety` judges the run; `promises` checks the labels and Events. Neither reads the controller's record.

The runner also shrinks a history that fails, and `story` describes it. `mutations` shows that the histories find small
mistakes in the controller.

Run `make test-faults` and `make test-mutations`, or `python -m testbed.rings.faults --help`.
"""

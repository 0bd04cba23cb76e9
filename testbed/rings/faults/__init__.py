"""Check the rules of leadership in random histories of faults and operations.

A `history` is plain data that follows from a seed. The `runner` plays it in `testbed.rings.model.cluster`: `actions`
carries out its steps, a `client` writes to the leader, and `rules` judges what happens. The runner also shrinks a
history that fails, and `story` describes it. Run `make test-faults`, or `python -m testbed.rings.faults --help`.
"""

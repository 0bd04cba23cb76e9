"""Measure how the controller distributes peers to thousands of pods, on a real API server. Run `make bench-rings`.

`scale` defines the Deployments. `run` measures one scale, using what `observer` sees from the outside, and `figures`
turns the results into a table.
"""

"""Update the images of workloads when a release is promoted to the Builder channel that they follow.

`controller` runs two threads. The query thread fills the caches in `channels` and `images`, through the `clients`, at
the pace that `schedule` sets. The reconcile thread passes each `workload` and the cached results to the pure function
in `planner`, and patches the workload. `stalls` finds the rollouts that have to be undone.
"""

"""Run real services under a real Supervisor on a real kubelet, and judge them as their clients do.

`__main__` prepares the cluster (`connection`), the Habitat `packages`, a `registry`, and the installation (`product`).
Each of `operations`, `web`, `cuts`, `volume`, `outage`, `data`, `availability`, `restarts`, `edits`, and `upgrade`
lists scenarios, which operate a `workload` while `clients` send requests. The last five use a `group` of one of the
`databases`. A `cohort` lets many groups share one failure of the `nodes`. `schedule` runs each `scenario`, `results`
prints the table, and `evidence` saves logs.
"""

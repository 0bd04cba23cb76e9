"""Run real services under a real Supervisor on a real kubelet, and judge them as their clients do.

`__main__` prepares the cluster (`connection`), the Habitat `packages`, a `registry`, and the installation (`product`).
Each of `operations`, `web`, `cuts`, `volume`, `outage`, `data`, `availability`, and `upgrade` lists scenarios, which
operate a `workload` while `clients` send requests. The last three use a `group` of one of the `databases` on `nodes`
that fail, and a `cohort` lets many groups share one failure. `schedule` runs each `scenario`, `results` prints the
table, and `evidence` saves logs.
"""

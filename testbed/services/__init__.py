"""Run real services under a real Supervisor on a real kubelet, and judge them as their clients do.

`__main__` prepares the cluster (`connection`), the Habitat `packages`, a `registry`, and the installation (`product`).
Each of `redis`, `web`, `cuts`, `volume`, `outage`, `data`, `availability`, and `upgrade` lists scenarios, which operate
a `workload` while `clients` send requests. The last three use a Redis `group` on `nodes` that fail, and a `cohort` lets
many groups share one failure. `schedule` runs each `scenario`, `results` prints the table, and `evidence` saves logs.
"""

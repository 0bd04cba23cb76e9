"""Run `habitat-webhook controller`, which maintains rings, certificates and workloads that follow a channel.

`run` builds the controllers that `settings` enables, and `manager` runs them under one leader election. Each controller
is a `Runnable`: `core` reconciles rings, `certificates` renews the webhook's certificates, `follow` rolls out promoted
releases, and `uninjected` reports pods that bypassed the webhook.

`features` adds `healing`, `leaders`, `binds`, `configuration`, and `reporting` to the core, and says which are on. The
first three talk to Supervisors through `rounds`.

Design decisions:

- Writes to pods test the pod's uid and the old value, not the resourceVersion. The kubelet updates a starting pod
  several times a second, and each update would be a conflict.
- Ring keys are derived from one master key. The same key can be created again, in every namespace, without permission
  to read Secrets.
- A ring without a key gets one only after all of its pods without a key are gone. A key on half of the pods splits
  the ring, and nothing shows it. A pod that waits is visible.
- The next leader gets its label only after the former one has stepped down. Otherwise, both would accept writes for
  up to a second.
- A restart of the controller forgets which unhealthy leaders it has replaced. That costs one more handover at most.
- `status` works without the controller. It is needed most when the controller fails.
- Alerts on certificates use the remaining share of their life, not days. The lifetime is a setting.
"""

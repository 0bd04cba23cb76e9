"""Plan what every ring needs, from its pods alone. The core imports no feature.

`pod_parser` reduces a pod to the `RingPod` of `pods`. `peers` chooses the peers of each pod, `keys` and `tokens` derive
the ring's Secrets, and `service` builds its headless Service.
"""

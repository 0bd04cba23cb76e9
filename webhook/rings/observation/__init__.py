"""Keep track of what Kubernetes and the Supervisors report about one ring.

`containers` remembers where containers have ended. `registry` probes the Supervisor in each pod, and keeps its
responses in a `container_state`. `crash_loops` knows whether its service keeps restarting, and `ports` whether it
listens. `supervisors` has the result of a round, and `links` finds the members in it that have lost each other.
"""

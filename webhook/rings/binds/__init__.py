"""Send each Supervisor the Service rumors that it needs, and that gossip brings late or never.

Templates read other members from these rumors. There are three kinds, and one mechanism for all of them: `views` knows
which rumors each Supervisor has, a planner returns those that it lacks, and `deliverer` puts that together. `poller`
keeps the views current, and `changes` decides which services it checks again.

- `forwarding` repeats the rumors of real members, because a round of gossip grows with the age of a ring.
- `first` replaces the member that a bind has as `first`, because a Supervisor keeps a dead one there. `serving` keeps
  it away from a preview.
- `service_binds` describes a Kubernetes Service as a group with one member. `backends` finds what its pods export, and
  `offers` chooses among that. `neighbors` brings the exports of pods in other rings of the namespace. `repeater`
  restores such a bind while no controller is active.

Design decisions:

- A copy has the incarnation and every field of the original. So it renders the same files, and the original is ignored.
- The stand-in for `first` goes only to the consumers that need it, and they do not pass it on. So it restarts no
  consumer that works, and a new pod is right even if no controller runs any more.
- The member of a bind to a Service is the consumer itself, because no other member lives exactly as long. It is also
  the group's leader, because no response of a Supervisor shows whether its templates read `leader`.
- Users supply exports in the consumer's own configuration, which the controller reads from that consumer's gateway. So
  it needs no permission for Secrets, and a pod only gets back what the kubelet has given it.
- Rumors pass only between pods with the same ring key, as they do by gossip. Another ring gets only exports.
- A pod with discovery services gets only its binds to Services. Its own rumor is never copied, so its exports reach
  only the pods that bind to its Service. One of those that has peers gossips them, like all that it knows.
"""

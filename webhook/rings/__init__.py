"""Decide what each ring needs, without any I/O. The folders of the same names in `webhook.controller` carry it out.

`core` and `configuration` plan from the pods alone. `healing`, `leaders`, `binds`, and `newcomers` also use what the
Supervisors report, and each plans `messages` to them.

`gossip` encodes and decodes their protocol, and `observation` keeps track of
their reports. `rounds` puts these together: start reading at `rounds/runner.py`. `reporting` summarizes the result for
Events and `status`. Tests run the same code against simulated Supervisors, in virtual time.

Design decisions:

- The controller repairs rings by gossip. A Supervisor reads its list of peers only until it knows another member, so
  no list repairs a running ring. But it accepts messages about members and elections from anyone who has the ring's
  key.
- Pods do not use `--permanent-peer`. It repairs a split only while the peer keeps its address, and new pods get new
  addresses. It does not finish a stuck election.
- Pods are not replaced to repair a ring. The service would be down each time.
- A failover names the next leader. The failover then takes one second. If the members only learn that the leader has
  departed, it takes three.
- At most half of a ring is reported as departed within a minute, or within ten seconds in an old ring. A ring falls
  apart if all of its members are reported at once.
- New pods also get a list of peers. The controller may be unable to reach them. A list must be right at the first
  attempt, so `core/peers.py` prefers members that have certainly joined. Until a member has joined, all lists of a ring
  name the same three pods, because random lists often partition a new ring.
- Messages are encoded by our own code, and sealed by PyNaCl. Six messages and a fixed greeting take a
  few lines each. `protobuf` and `pyzmq` would add megabytes to the controller's memory. PyNaCl calls libsodium, as the
  Supervisor does.
"""

# Each condition of these modules needs a small test whose name says why, or a reason under `redundant`. A path can also
# be a package. Copy the name of a condition from the output of `python -m testbed.rings.conditions`.

webhook/rings/binds:
  tests: [tests/rings/binds/conditions, tests/rings/binds/test_repeater.py]
  redundant:
    "deliverer.Deliverer.plan: always ring_is_old or wanted or any((s.service and s.service.binds for s in supervisors))": >-
      It saves keeping the views of a young ring without binds. Such a ring gets the same messages either way.
    "deliverer.Deliverer.plan: and s.service.binds": It saves the same.
    "deliverer.Deliverer.plan: and s.service": It only narrows the type, because each of these Supervisors has a service.
    "deliverer.Deliverer.plan: if s.reported": It saves work. A Supervisor without a report has no view, and is skipped.
    "deliverer.Deliverer.plan: never len(reporting) < 2": It saves work. A copy needs two reports.
    "first.BoundGroup._needs_stand_in: and self._lowest": It only narrows the type, because there is a provider.
    "repeater.BindRepeater.plan: if p.service_binds": It saves memory. Only the entries of consumers are read.
    "views._with_address_of_first: and first": It only narrows the type, because there is no entry without it.

webhook/rings/leaders/rules.py:
  tests: [tests/rings/leaders/test_rules.py]

webhook/rings/leaders/changes/handover.py:
  tests: [tests/rings/leaders/changes/test_handover.py]

webhook/rings/leaders/data/in_sync.py:
  tests: [tests/rings/leaders/data/test_in_sync.py]
  redundant:
    "in_sync.with_ready_members: and m is not leader": >-
      A Ready leader would get the same copy twice, and the second replaces the first. Only the order of the copies changes.

webhook/rings/leaders/changes/failover.py:
  tests: [tests/rings/leaders]
  redundant:
    "failover._has_data: or not record.is_fetching": >-
      It saves work. For each kind of replication, the recorded leader has every write unless it is fetching.

webhook/rings/leaders/data/lag.py:
  tests: [tests/rings/leaders]

webhook/rings/leaders/data/losses.py:
  tests: [tests/rings/leaders]
  redundant:
    "losses.without_overwritten: never record.leader and group.followed == {record.leader.member_id}": >-
      It saves work in a quiet group. The recorded leader is trusted, so its followers keep their copies either way.
    "losses.after_restart_of_leader: or last is None": It only narrows the type, because there is no member without it.
    "losses.after_restart_of_leader: or member is None": >-
      It only narrows the type. Without the pod, `group.running(last)` is None, too, so the next condition holds.
    "losses._remains_of: if member": >-
      It only narrows the type. A copy that may return without a holder is an intact claim, and the caller gets here
      only if no copy is intact.

webhook/rings/leaders/effects/keep_running.py:
  tests: [tests/rings/leaders/effects/test_keep_running.py]
  redundant:
    "keep_running._update: or member.supervisor is None": It only narrows the type, because a member with a report has one.

webhook/rings/leaders/effects/suspicion.py:
  tests: [tests/rings/leaders/effects/test_suspicion.py]
  redundant:
    "suspicion.about_lost_leader: and member.supervisor": It only narrows the type, because these members have reported.
    "suspicion.about_lost_leader: and member.report": It narrows the type for the same reason.

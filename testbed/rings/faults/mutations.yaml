# Small mistakes, which histories must find. `make test-mutations` runs them.

# Each of the six rules, removed.
- {chosen: true, function: rules.has_the_data, old: "not keeps_data(group, record)", new: "True", seed: 69}
- {chosen: true, function: rules.needs_hold, old: "leader is None or not member.sees(leader)", new: "False", seed: 81}
- {chosen: true, function: rules.rules_out_another_majority, old: "len(together) > len(apart)", new: "True", seed: 27}
- {chosen: true, function: rules.is_handover_overdue, old: "group.now - max(handover.started_at, handover.waits_until) > allowed", new: "False", seed: 201}
- {chosen: true, function: rules.data_loss_notice, old: "after.data_lost_at in (0, before.data_lost_at)", new: "True", seed: 66}
- {chosen: true, function: rules.has_data_in_old_pods, old: "bool(group.old_pods)", new: "False", seed: 81}

# Mistakes that an earlier checker has missed.
- {chosen: true, function: timings.step_down_seconds, old: "probes * PROBE_SECONDS + MAIN_LOOP_SECONDS", new: "(probes * PROBE_SECONDS + MAIN_LOOP_SECONDS) / 2", seed: 1461}
- {chosen: true, function: data.in_sync.with_ready_members, old: "readiness.trusts(group, record, member)", new: "member.is_ready", seed: 54}
- {chosen: true, function: data.lag.lagging, old: "not member.is_ready or not _is_reached(member, leader)", new: "not member.is_ready", seed: 54}
- {chosen: true, function: rules.rules_out_another_majority, old: "_may_keep_its_quorum(group, record, since, apart)", new: "False", seed: 21}
- chosen: true
  function: terms.Term.for_leader
  old: not absent <= self.absent
  new: "False"
  survives: >-
    A member that returns can then open the leader's election for a second. Its old suspicions do that anyway. The
    controller closes the election again, so neither the leader nor the data changes.

# Faults that the controller once had.
- {chosen: true, function: data.order.rank_of_data, old: "-copy.epoch if copy else 0", new: "0", seed: 147}
- {chosen: true, function: machine._leading, old: "roles.is_repairing(group, state)", new: "False", seed: 37}
- {chosen: true, function: rules.cannot_step_down, old: "leader.is_unsupervised", new: "leader.stall", seed: 153}
- {chosen: true, function: rules.time_to_step_down, old: "must_end(group, state.record, leader)", new: "False", seed: 53}
- chosen: true
  function: rules.members_to_notify_first
  old: keeps_leading
  new: "False"
  survives: The other followers would have to leave the old leader later than the successor starts. A unit test covers the order.
- {chosen: true, function: effects.keep_running.request, old: "timings.MIN_FAILOVER", new: "0", seed: 22}
- chosen: true
  function: effects.waiting.describe_wait
  old: slow
  new: "()"
  survives: Two Supervisors have to stall at once for long, as in history 1013. A unit test covers that.
- {chosen: true, function: data.comparison.advancement, old: "member.position.value", new: "0", seed: 45}

# Safeguards that are weakened only in `new` or in the engine.
- {chosen: true, function: webhook.packages.generator.maintenance.with_maintenance, old: "workload.replicas == 1", new: "True", seed: 94}
- {chosen: true, function: webhook.inject.probes._for_data, old: "DATA_LIVENESS_SECONDS", new: "30", seed: 17}
- {chosen: true, function: webhook.packages.generator.other_objects._disruption_budget, old: "'  maxUnavailable: 1'", new: "'  maxUnavailable: 2'", seed: 10}
- {chosen: true, function: webhook.packages.generator.manifest._readiness_probe, old: "_PROBE_TIMING", new: "_PROBE_TIMING | {'failureThreshold': 60}", seed: 270}
- {chosen: true, function: webhook.inject.lifecycle.write, old: "can_wait", new: "False", seed: 22}
- {chosen: true, function: webhook.inject.lifecycle._default_seconds, old: "LEADER_SLEEP_SECONDS", new: "0", seed: 10}
- {chosen: true, function: webhook.inject.lifecycle._grace_seconds, old: "DEFAULT_GRACE_SECONDS", new: "13", seed: 22}

# Generated.
- function: data.edits._has_data
  old: other.moved_from or not (other.in_sync or other.data_lost_at) or other.followers is Followers.PASSIVE
  new: not (other.in_sync or other.data_lost_at) or other.followers is Followers.PASSIVE
  survives: The pods wait in either case, but their message names another group. A unit test covers that.
- function: effects.roles.repair
  old: other is not member
  new: 'True'
  survives: >-
    The member is held with the others, and gets its interim leader one term later. The repair ends in the same way.
- function: data.edits._standalone_predecessor
  old: status.has_standalone_data(pod) and (not pod.finished)
  new: 'True'
  seed: 93
- function: data.in_sync.claims_to_read
  old: record.phase is Phase.LEADING and leader and leader.supervisor and (not group.forced)
  new: 'False'
  seed: 75
- function: data.edits._has_data
  old: any((pod.keeps_data for pod in pods)) and (is_later or any((pod.leader_label for pod in pods)))
  new: 'False'
  seed: 84
- function: data.edits._standalone_predecessor
  old: pods[0].ring or ''
  new: pods[0].ring
  survives: >-
    Both values are false, so the stored record and the messages are the same. The empty string only satisfies the type.
- function: changes.updates._without_lost_copies
  old: leader and leader.has_crashed_since(record.leader) and (not leader.has_just_crashed(record.leader, group.now))
  new: leader and leader.has_crashed_since(record.leader)
  seed: 255
- function: data.in_sync.keeps_data
  old: bool(record.in_sync) and (not group.stateless) and (record.followers is not Followers.PASSIVE)
  new: not group.stateless and record.followers is not Followers.PASSIVE
  seed: 66
- function: changes.handover._may_appoint
  old: handover.unlabeled_at is None or handover.stepped_down_at is None
  new: 'False'
  seed: 89
- function: effects.phases._is_established
  old: group.followed <= {leader.member_id}
  new: group.followed < {leader.member_id}
  survives: >-
    The change then counts as confirmed only after 15 s. Until then, the controller probes the group more often.
- function: changes.appointment.with_leader
  old: rules.has_data_in_old_pods(group)
  new: 'False'
  seed: 87
- function: evidence.readiness.has_passive_followers
  old: timings.FIRST_COPY
  new: timings.FIRST_COPY / 2
  seed: 72
- function: data.lag.without_lagging
  old: replace(copy, since=group.now // 1)
  new: copy if copy.claim else replace(copy, since=0, epoch=0)
  seed: 78
- function: evidence.readiness.has_passive_followers
  old: member.replicates(leader) and (not member.has_been_ready) and (not member.crashed_at)
  new: member.replicates(leader) and (not member.crashed_at)
  seed: 69
- function: evidence.member.Member.has_just_crashed
  old: not self.is_ready or now - self.crashed_at < timings.RECENT_CRASH
  new: not self.is_ready
  seed: 255
- function: evidence.readiness.has_passive_followers
  old: timings.EMPTY_COPY
  new: timings.EMPTY_COPY / 2
  survives: It matters only before the first follower is Ready, when only declared groups have a fault. A unit test covers it.
- function: data.in_sync.is_known_to_replicate
  old: record.has_positions or record.synchronous or any((member.pod.replicates for member in group.members))
  new: 'False'
  seed: 71
- function: data.in_sync._with_kind_of_followers
  old: has_passive_followers(group, leader)
  new: 'True'
  seed: 69
- function: data.in_sync.with_epochs
  old: record.phase is Phase.LEADING and member.election.term == record.term + 1
  new: record.phase is Phase.LEADING
  survives: >-
    A follower gets the epoch in the round in which it is sent the result, and not one round later. That can only
    change the choice between two copies that are both in sync.
- function: data.in_sync._with_kind_of_followers
  old: len(record.in_sync) > 1 and any((member.is_ready and member is not leader for member in group.candidates))
  new: 'False'
  survives: It matters only if a later follower needs ten minutes for its copy. A unit test covers it.
- function: changes.appointment.what_became_of_leader
  old: member is not group.running(record.leader)
  new: 'False'
  seed: 75
- function: effects.phases._leader_without_quorum
  old: has_data and rules.has_majority(group, state.record, leader)
  new: has_data
  seed: 36
- function: machine._missing_prerequisite
  old: not group.pods_confirmed or group.ended_leader_answers
  new: group.ended_leader_answers
  seed: 42
- function: data.in_sync.is_intact
  old: group.may_return(copy) and (not may_be_empty(group, copy))
  new: group.may_return(copy)
  seed: 66
- function: rules.rules_out_another_majority
  old: len(together) == len(apart) and all((m.is_lost(group.now) for m in apart if m.may_run))
  new: len(together) == len(apart)
  seed: 27
- function: machine._missing_prerequisite
  old: is_final or begins_handover
  new: is_final
  survives: >-
    A handover then begins with stale pods, but the appointment still needs current ones. Otherwise the label returns,
    as in any handover that fails.
- function: effects.phases._old_pods_stay
  old: group.old_pods
  new: ()
  seed: 381
- function: changes.failover.replace_leader
  old: former and rules.time_to_step_down(group, state, former)
  new: former
- function: rules.rules_out_another_majority
  old: m.supervisor and successor.sees(m)
  new: successor.sees(m)
  seed: 129
- function: evidence.group.Group.data_created
  old: self.claims_created.get((member.pod.namespace, member.claim)) or 0.0
  new: '0.0'
  seed: 75

# Fencing by followers.
- {chosen: true, function: data.replication.Fencing.has_every_write, old: "len(absent) > 1", new: "False", seed: 18}
- {chosen: true, function: changes.failover._has_data, old: "not record.is_fetching", new: "True", seed: 18}
- {chosen: true, function: data.replication.of, old: "record.fencing or record.is_fetching", new: "False", seed: 15}

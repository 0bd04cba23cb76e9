# The table of single failures. `Cell` in trial.py explains the fields, and 600 seconds mean "never".
# Do not edit it. Run: python -m testbed.rings.failures --record --reason TEXT
service crashes:
  Redis, 3 pods: {seconds: 8, promised: 15}
  Redis, 5 pods: {seconds: 6, promised: 32}
  PostgreSQL, 3 pods: {seconds: 6, promised: 10}
  PostgreSQL, 5 pods: {seconds: 4, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 4, promised: 16}
  own package, 5 pods: {seconds: 6, promised: 32}
  stateless, 3 pods: {seconds: 5, promised: 16}
  stateless, 5 pods: {seconds: 6, promised: 32}
service keeps crashing:
  Redis, 3 pods: {seconds: 8, promised: 15}
  Redis, 5 pods: {seconds: 6, promised: 32}
  PostgreSQL, 3 pods: {seconds: 6, promised: 10}
  PostgreSQL, 5 pods: {seconds: 6, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 4, promised: 16}
  own package, 5 pods: {seconds: 6, promised: 32}
  stateless, 3 pods: {seconds: 5, promised: 16}
  stateless, 5 pods: {seconds: 6, promised: 32}
container is killed:
  Redis, 3 pods: {seconds: 4, lost: 1, promised: 15}
  Redis, 5 pods: {seconds: 2, lost: 1, promised: 32}
  PostgreSQL, 3 pods: {seconds: 2, promised: 10}
  PostgreSQL, 5 pods: {seconds: 2, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 1, lost: 1, promised: 16}
  own package, 5 pods: {seconds: 1, lost: 1, promised: 32}
  stateless, 3 pods: {seconds: 1, promised: 16}
  stateless, 5 pods: {seconds: 0, promised: 32}
pod is deleted:
  Redis, 3 pods: {seconds: 6, promised: 15}
  Redis, 5 pods: {seconds: 4, promised: 32}
  PostgreSQL, 3 pods: {seconds: 4, promised: 10}
  PostgreSQL, 5 pods: {seconds: 3, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 2, promised: 16}
  own package, 5 pods: {seconds: 2, promised: 32}
  stateless, 3 pods: {seconds: 2, promised: 16}
  stateless, 5 pods: {seconds: 2, promised: 32}
Supervisor panics:
  Redis, 3 pods: {seconds: 0, promised: 15}
  Redis, 5 pods: {seconds: 0, promised: 32}
  PostgreSQL, 3 pods: {seconds: 0, promised: 10}
  PostgreSQL, 5 pods: {seconds: 1, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 1, promised: 16}
  own package, 5 pods: {seconds: 1, promised: 32}
  stateless, 3 pods: {seconds: 1, promised: 16}
  stateless, 5 pods: {seconds: 1, promised: 32}
Supervisor is killed:
  Redis, 3 pods: {seconds: 6, lost: 1, promised: 15}
  Redis, 5 pods: {seconds: 4, lost: 1, promised: 32}
  PostgreSQL, 3 pods: {seconds: 4, promised: 10}
  PostgreSQL, 5 pods: {seconds: 3, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 2, promised: 16}
  own package, 5 pods: {seconds: 1, promised: 32}
  stateless, 3 pods: {seconds: 2, promised: 16}
  stateless, 5 pods: {seconds: 1, promised: 32}
Supervisor hangs:
  Redis, 3 pods: {seconds: 5, promised: 15, during: [SlowResponse], reported_after: 4}
  Redis, 5 pods: {seconds: 4, promised: 32, during: [SlowResponse], reported_after: 4}
  PostgreSQL, 3 pods: {seconds: 8, promised: 10, during: [ElectionHeld, SlowResponse], reported_after: 4}
  PostgreSQL, 5 pods: {seconds: 14, before: [SynchronousPodsTogether], during: [ElectionHeld, SlowResponse], reported_after: 4}
  own package, 3 pods: {seconds: 310, promised: 16, during: [ElectionHeld, NotServing, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete: 30}}
  own package, 5 pods: {seconds: 309, promised: 32, during: [ElectionHeld, NotServing, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete: 31}}
  stateless, 3 pods: {seconds: 40, promised: 16, during: [ElectionHeld, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete: 30}}
  stateless, 5 pods: {seconds: 42, promised: 32, during: [ElectionHeld, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete: 30}}
Supervisors of the node hang for 120 s:
  Redis, 3 pods: {seconds: 5, promised: 15, during: [SlowResponse], reported_after: 4}
  Redis, 5 pods: {seconds: 0, promised: 32}
  PostgreSQL, 3 pods: {seconds: 8, promised: 10, during: [ElectionHeld, SlowResponse], reported_after: 4}
  PostgreSQL, 5 pods: {seconds: 111, before: [SynchronousPodsTogether], during: [ElectionHeld, ElectionOpen, NotServing, SlowResponse, WaitingForData], reported_after: 3}
  own package, 3 pods: {seconds: 111, promised: 16, during: [ElectionHeld, NotServing, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete: 30}}
  own package, 5 pods: {seconds: 116, promised: 32, during: [ElectionHeld, ElectionOpen, NotServing, SlowResponse, WaitingForLeader], reported_after: 3, commands: {WaitingForLeader delete: 30}}
  stateless, 3 pods: {seconds: 40, promised: 16, during: [ElectionHeld, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete: 30}}
  stateless, 5 pods: {seconds: 40, promised: 32, during: [ElectionHeld, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete: 30}}
Supervisor is slow for 60 s:
  Redis, 3 pods: {seconds: 0, promised: 15}
  Redis, 5 pods: {seconds: 0, promised: 32}
  PostgreSQL, 3 pods: {seconds: 50, promised: 10, during: [ElectionOpen, NotServing, SlowResponse], reported_after: 5, commands: {NotServing switchover: 46}, reason: 'status reports the leader after 5 s, so a person runs the command earlier. Writes resume at the same time as before.'}
  PostgreSQL, 5 pods: {seconds: 51, before: [SynchronousPodsTogether], during: [ElectionOpen, NotServing, SlowResponse], reported_after: 4, commands: {NotServing switchover: 47}, reason: 'status reports the leader after 5 s, so a person runs the command earlier. Writes resume at the same time as before.'}
  own package, 3 pods: {seconds: 50, promised: 16, during: [ElectionOpen, NotServing, SlowResponse], reported_after: 5, commands: {NotServing switchover: 46}, reason: 'status reports the leader after 5 s, so a person runs the command earlier. Writes resume at the same time as before.'}
  own package, 5 pods: {seconds: 50, promised: 32, during: [ElectionOpen, NotServing, SlowResponse], reported_after: 4, commands: {NotServing switchover: 46}, reason: 'status reports the leader after 5 s, so a person runs the command earlier. Writes resume at the same time as before.'}
  stateless, 3 pods: {seconds: 18, promised: 16, during: [ElectionOpen, NotServing, SlowResponse], reported_after: 5, commands: {NotServing switchover: 13}}
  stateless, 5 pods: {seconds: 18, promised: 32, during: [ElectionOpen, NotServing, SlowResponse], reported_after: 4, commands: {NotServing switchover: 16}}
Supervisor hangs, and its node dies after 200 s:
  Redis, 3 pods: {seconds: 5, promised: 15, during: [SlowResponse], reported_after: 4}
  Redis, 5 pods: {seconds: 4, promised: 32, during: [SlowResponse], reported_after: 4}
  PostgreSQL, 3 pods: {seconds: 8, promised: 10, during: [ElectionHeld, SlowResponse], reported_after: 4}
  PostgreSQL, 5 pods: {seconds: 14, before: [SynchronousPodsTogether], during: [ElectionHeld, SlowResponse], reported_after: 4}
  own package, 3 pods: {seconds: 330, promised: 16, during: [ElectionHeld, NotServing, SlowResponse, WaitingForLeader], reported_after: 4, commands: {WaitingForLeader delete --force: 2, WaitingForLeader status: 17}}
  own package, 5 pods: {seconds: 330, promised: 32, during: [ElectionHeld, NotServing, SlowResponse, WaitingForLeader], reported_after: 4, commands: {NodeLost delete --force: 3, WaitingForLeader delete --force: 1, WaitingForLeader status: 18}}
  stateless, 3 pods: {seconds: 40, promised: 16, during: [ElectionHeld, SlowResponse, WaitingForLeader], reported_after: 4}
  stateless, 5 pods: {seconds: 70, promised: 32, during: [ElectionHeld, NodeLost, SlowResponse, WaitingForLeader], reported_after: 4, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
volume refuses writes:
  Redis, 3 pods: {seconds: 600, promised: 15, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 5}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  Redis, 5 pods: {seconds: 600, promised: 32, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 7}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  PostgreSQL, 3 pods: {seconds: 6, promised: 10}
  PostgreSQL, 5 pods: {seconds: 6, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 600, promised: 16, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 3}}
  own package, 5 pods: {seconds: 600, promised: 32, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 3}}
  stateless, 3 pods: {seconds: 0, promised: 16}
  stateless, 5 pods: {seconds: 0, promised: 32}
volume freezes:
  Redis, 3 pods: {seconds: 600, promised: 15, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 5}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  Redis, 5 pods: {seconds: 600, promised: 32, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 7}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  PostgreSQL, 3 pods: {seconds: 48, promised: 10, during: [NotServing], reported_after: 25, commands: {NotServing switchover: 2}}
  PostgreSQL, 5 pods: {seconds: 48, before: [SynchronousPodsTogether], during: [NotServing], reported_after: 25, commands: {NotServing switchover: 3}}
  own package, 3 pods: {seconds: 600, promised: 16, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 3}}
  own package, 5 pods: {seconds: 600, promised: 32, during: [NotServing], reported_after: 5, commands: {NotServing switchover: 3}}
  stateless, 3 pods: {seconds: 0, promised: 16}
  stateless, 5 pods: {seconds: 0, promised: 32}
node dies:
  Redis, 3 pods: {seconds: 17, lost: 1, promised: 15, during: [ElectionHeld, NodeLost], reported_after: 10}
  Redis, 5 pods: {seconds: 30, lost: 1, promised: 32, during: [ElectionHeld, NodeLost], reported_after: 10}
  PostgreSQL, 3 pods: {seconds: 8, promised: 10}
  PostgreSQL, 5 pods: {seconds: 600, before: [SynchronousPodsTogether], during: [ElectionHeld, NodeLost, WaitingForData], reported_after: 10, commands: {NodeLost delete --force: 7, WaitingForData switchover --force: 3}}
  own package, 3 pods: {seconds: 15, lost: 1, promised: 16, during: [ElectionHeld, NodeLost], reported_after: 10}
  own package, 5 pods: {seconds: 27, lost: 1, promised: 32, during: [ElectionHeld, NodeLost], reported_after: 10}
  stateless, 3 pods: {seconds: 14, promised: 16, during: [ElectionHeld, NodeLost], reported_after: 10}
  stateless, 5 pods: {seconds: 32, promised: 32, during: [ElectionHeld, NoLeader, NodeLost], reported_after: 10}
node reboots in 30 s:
  Redis, 3 pods: {seconds: 17, lost: 1, promised: 15, during: [ElectionHeld, NodeLost], reported_after: 10}
  Redis, 5 pods: {seconds: 30, lost: 1, promised: 32, during: [ElectionHeld, NodeLost], reported_after: 10}
  PostgreSQL, 3 pods: {seconds: 8, promised: 10}
  PostgreSQL, 5 pods: {seconds: 41, before: [SynchronousPodsTogether], during: [ElectionHeld, NodeLost, WaitingForData], reported_after: 10, commands: {WaitingForData switchover --force: 2}}
  own package, 3 pods: {seconds: 15, lost: 1, promised: 16, during: [ElectionHeld, NodeLost], reported_after: 10}
  own package, 5 pods: {seconds: 27, lost: 1, promised: 32, during: [ElectionHeld, NodeLost], reported_after: 10}
  stateless, 3 pods: {seconds: 14, promised: 16, during: [ElectionHeld, NodeLost], reported_after: 10}
  stateless, 5 pods: {seconds: 32, promised: 32, during: [ElectionHeld, NoLeader, NodeLost], reported_after: 10}
node shuts down:
  Redis, 3 pods: {seconds: 4, promised: 15}
  Redis, 5 pods: {seconds: 4, promised: 32}
  PostgreSQL, 3 pods: {seconds: 4, promised: 10}
  PostgreSQL, 5 pods: {seconds: 8, before: [SynchronousPodsTogether], during: [ElectionHeld], reported_after: 1}
  own package, 3 pods: {seconds: 1, promised: 16}
  own package, 5 pods: {seconds: 1, lost: 1, promised: 32, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  stateless, 3 pods: {seconds: 1, promised: 16}
  stateless, 5 pods: {seconds: 1, promised: 32}
node is cut off for 100 s:
  Redis, 3 pods: {seconds: 16, lost: 1, promised: 15, during: [ElectionHeld, NodeLost], reported_after: 10}
  Redis, 5 pods: {seconds: 30, lost: 1, two_leaders: true, promised: 32, during: [ElectionHeld, NodeLost], reported_after: 10}
  PostgreSQL, 3 pods: {seconds: 8, promised: 10}
  PostgreSQL, 5 pods: {seconds: 100, before: [SynchronousPodsTogether], during: [ElectionHeld, NodeLost, WaitingForData], reported_after: 10, commands: {NodeLost delete --force: 6, WaitingForData switchover --force: 3}}
  own package, 3 pods: {seconds: 16, lost: 1, promised: 16, during: [ElectionHeld, NodeLost], reported_after: 10}
  own package, 5 pods: {seconds: 27, lost: 1, promised: 32, during: [ElectionHeld, NodeLost], reported_after: 10}
  stateless, 3 pods: {seconds: 14, promised: 16, during: [ElectionHeld, NodeLost], reported_after: 10}
  stateless, 5 pods: {seconds: 32, promised: 32, during: [ElectionHeld, NoLeader, NodeLost], reported_after: 10}
kubelet hangs:
  Redis, 3 pods: {seconds: 6, promised: 15, during: [KubeletHangs, NoLeader, NodeLost], reported_after: 1, commands: {NodeLost delete --force: 5}}
  Redis, 5 pods: {seconds: 6, promised: 32, during: [KubeletHangs, NoLeader, NodeLost], reported_after: 1, commands: {NodeLost delete --force: 4}}
  PostgreSQL, 3 pods: {seconds: 2, promised: 10, during: [NoLeader, NodeLost], reported_after: 1, commands: {NodeLost delete --force: 3}}
  PostgreSQL, 5 pods: {seconds: 2, before: [SynchronousPodsTogether], during: [NoLeader, NodeLost], reported_after: 1, commands: {NodeLost delete --force: 8}}
  own package, 3 pods: {seconds: 2, promised: 16, during: [NoLeader, NodeLost], reported_after: 1, commands: {NodeLost delete --force: 1}}
  own package, 5 pods: {seconds: 4, promised: 32, during: [NoLeader, NodeLost], reported_after: 1, commands: {NodeLost delete --force: 1}}
  stateless, 3 pods: {seconds: 2, promised: 16, during: [NoLeader, NodeLost], reported_after: 1}
  stateless, 5 pods: {seconds: 2, promised: 32, during: [NoLeader, NodeLost], reported_after: 1}
node stalls, and dies after 15 s:
  Redis, 3 pods: {seconds: 22, lost: 1, promised: 15, during: [ElectionHeld, SlowResponse], reported_after: 10}
  Redis, 5 pods: {seconds: 34, lost: 1, promised: 32, during: [ElectionHeld, NodeLost, SlowResponse], reported_after: 20}
  PostgreSQL, 3 pods: {seconds: 14, promised: 10}
  PostgreSQL, 5 pods: {seconds: 600, before: [SynchronousPodsTogether], during: [ElectionHeld, NodeLost, SlowResponse, WaitingForData], reported_after: 15, commands: {NodeLost delete --force: 8, WaitingForData switchover --force: 2}}
  own package, 3 pods: {seconds: 340, lost: 1, promised: 16, during: [ElectionHeld, NoAnswer, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {NodeLost delete --force: 3, WaitingForLeader delete: 3, WaitingForLeader delete --force: 3, WaitingForLeader status: 8}}
  own package, 5 pods: {seconds: 339, lost: 1, promised: 32, during: [ElectionHeld, NoAnswer, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {NodeLost delete --force: 2, WaitingForLeader delete: 3, WaitingForLeader delete --force: 3, WaitingForLeader status: 8}}
  stateless, 3 pods: {seconds: 70, promised: 16, during: [ElectionHeld, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {WaitingForLeader delete: 1, WaitingForLeader delete --force: 1, WaitingForLeader status: 7}}
  stateless, 5 pods: {seconds: 70, promised: 32, during: [ElectionHeld, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {WaitingForLeader delete: 1, WaitingForLeader delete --force: 1, WaitingForLeader status: 7}}
node stalls for 100 s:
  Redis, 3 pods: {seconds: 21, lost: 1, promised: 15, during: [ElectionHeld, SlowResponse], reported_after: 10}
  Redis, 5 pods: {seconds: 36, lost: 1, two_leaders: true, promised: 32, during: [ElectionHeld, SlowResponse], reported_after: 20, reason: 'A stalled node costs no more than a partition. The write under way is lost, and a leader that thaws beside a follower writes until it hears of its successor.'}
  PostgreSQL, 3 pods: {seconds: 14, promised: 10}
  PostgreSQL, 5 pods: {seconds: 103, before: [SynchronousPodsTogether], during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForData], reported_after: 15, commands: {NodeLost delete --force: 8, WaitingForData switchover --force: 6}}
  own package, 3 pods: {seconds: 102, promised: 16, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {NodeLost delete --force: 3, WaitingForLeader delete: 5, WaitingForLeader status: 13}}
  own package, 5 pods: {seconds: 106, promised: 32, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {NodeLost delete --force: 3, WaitingForLeader delete: 7, WaitingForLeader status: 13}}
  stateless, 3 pods: {seconds: 100, promised: 16, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {WaitingForLeader delete: 4, WaitingForLeader status: 10}}
  stateless, 5 pods: {seconds: 102, promised: 32, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {WaitingForLeader delete: 5, WaitingForLeader status: 6}}
node stays frozen:
  Redis, 3 pods: {seconds: 21, lost: 1, promised: 15, during: [ElectionHeld, SlowResponse], reported_after: 10}
  Redis, 5 pods: {seconds: 36, lost: 1, promised: 32, during: [ElectionHeld, SlowResponse], reported_after: 20, reason: 'A stalled node costs no more than a partition. The write under way is lost, as in any failover.'}
  PostgreSQL, 3 pods: {seconds: 14, promised: 10}
  PostgreSQL, 5 pods: {seconds: 600, before: [SynchronousPodsTogether], during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForData], reported_after: 15, commands: {NodeLost delete --force: 8, WaitingForData switchover --force: 6}}
  own package, 3 pods: {seconds: 600, promised: 16, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {NodeLost delete --force: 3, WaitingForLeader delete: 5, WaitingForLeader status: 13}}
  own package, 5 pods: {seconds: 600, promised: 32, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {NodeLost delete --force: 3, WaitingForLeader delete: 7, WaitingForLeader status: 13}}
  stateless, 3 pods: {seconds: 600, promised: 16, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {WaitingForLeader delete: 4, WaitingForLeader status: 10}}
  stateless, 5 pods: {seconds: 600, promised: 32, during: [ElectionHeld, KubeletHangs, NodeLost, SlowResponse, WaitingForLeader], reported_after: 15, commands: {WaitingForLeader delete: 5, WaitingForLeader status: 6}}
service crashes, without a controller:
  Redis, 3 pods: {seconds: 14, promised: 15}
  Redis, 5 pods: {seconds: 14, promised: 32}
  PostgreSQL, 3 pods: {seconds: 3, promised: 10}
  PostgreSQL, 5 pods: {seconds: 2, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 14, promised: 16}
  own package, 5 pods: {seconds: 14, promised: 32}
  stateless, 3 pods: {seconds: 4, promised: 16}
  stateless, 5 pods: {seconds: 3, promised: 32}
service keeps crashing, without a controller:
  Redis, 3 pods: {seconds: 134, promised: 15, during: [ControllerDown, NotServing], reported_after: 45}
  Redis, 5 pods: {seconds: 135, promised: 32, during: [ControllerDown, NotServing], reported_after: 45}
  PostgreSQL, 3 pods: {seconds: 134, promised: 10, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 15}}
  PostgreSQL, 5 pods: {seconds: 134, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 15}}
  own package, 3 pods: {seconds: 133, promised: 16, during: [ControllerDown, NotServing], reported_after: 45}
  own package, 5 pods: {seconds: 133, promised: 32, during: [ControllerDown, NotServing], reported_after: 45}
  stateless, 3 pods: {seconds: 131, promised: 16, during: [ControllerDown, NotServing], reported_after: 15, commands: {NotServing switchover: 11}}
  stateless, 5 pods: {seconds: 132, promised: 32, during: [ControllerDown, NotServing], reported_after: 45, commands: {NotServing switchover: 12}}
container is killed, without a controller:
  Redis, 3 pods: {seconds: 130, lost: 1, promised: 15, during: [ControllerDown, NotServing], reported_after: 5}
  Redis, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NotServing], reported_after: 5}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NotServing], reported_after: 5}
  PostgreSQL, 5 pods: {seconds: 130, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 5}
  own package, 3 pods: {seconds: 131, lost: 1, promised: 16, during: [ControllerDown, NotServing], reported_after: 5}
  own package, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NotServing], reported_after: 5}
  stateless, 3 pods: {seconds: 130, promised: 16, during: [ControllerDown, NotServing], reported_after: 5, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  stateless, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, NotServing], reported_after: 5}
pod is deleted, without a controller:
  Redis, 3 pods: {seconds: 130, promised: 15, during: [ControllerDown, NoLeader], reported_after: 25}
  Redis, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, NoLeader], reported_after: 25}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NoLeader], reported_after: 25}
  PostgreSQL, 5 pods: {seconds: 130, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader], reported_after: 25}
  own package, 3 pods: {seconds: 130, promised: 16, during: [ControllerDown, NoLeader], reported_after: 25}
  own package, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, DeadPeer, NoLeader], reported_after: 5}
  stateless, 3 pods: {seconds: 131, promised: 16, during: [ControllerDown, DeadPeer, NoLeader], reported_after: 10}
  stateless, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, DeadPeer, NoLeader], reported_after: 5}
Supervisor panics, without a controller:
  Redis, 3 pods: {seconds: 0, promised: 15}
  Redis, 5 pods: {seconds: 0, promised: 32}
  PostgreSQL, 3 pods: {seconds: 1, promised: 10}
  PostgreSQL, 5 pods: {seconds: 0, before: [SynchronousPodsTogether]}
  own package, 3 pods: {seconds: 1, promised: 16}
  own package, 5 pods: {seconds: 1, promised: 32}
  stateless, 3 pods: {seconds: 1, promised: 16}
  stateless, 5 pods: {seconds: 2, promised: 32}
Supervisor is killed, without a controller:
  Redis, 3 pods: {seconds: 128, lost: 1, promised: 15, during: [ControllerDown, NotServing], reported_after: 2}
  Redis, 5 pods: {seconds: 128, lost: 1, promised: 32, during: [ControllerDown, NotServing], reported_after: 2}
  PostgreSQL, 3 pods: {seconds: 128, promised: 10, during: [ControllerDown, NotServing], reported_after: 3}
  PostgreSQL, 5 pods: {seconds: 127, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NotServing], reported_after: 2}
  own package, 3 pods: {seconds: 128, promised: 16, during: [ControllerDown, NotServing], reported_after: 4}
  own package, 5 pods: {seconds: 128, promised: 32, during: [ControllerDown, NotServing], reported_after: 3}
  stateless, 3 pods: {seconds: 129, promised: 16, during: [ControllerDown, NotServing], reported_after: 4}
  stateless, 5 pods: {seconds: 128, promised: 32, during: [ControllerDown, NoLeader, NotServing], reported_after: 3}
Supervisor hangs, without a controller:
  Redis, 3 pods: {seconds: 114, lost: 2, promised: 15, during: [ControllerDown], reported_after: 33}
  Redis, 5 pods: {seconds: 114, lost: 2, promised: 32, during: [ControllerDown], reported_after: 33}
  PostgreSQL, 3 pods: {seconds: 119, promised: 10, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 11}}
  PostgreSQL, 5 pods: {seconds: 119, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 10}}
  own package, 3 pods: {seconds: 120, two_leaders: true, promised: 16, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 11}}
  own package, 5 pods: {seconds: 118, two_leaders: true, promised: 32, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 10}}
  stateless, 3 pods: {seconds: 120, two_leaders: true, promised: 16, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 11}}
  stateless, 5 pods: {seconds: 120, two_leaders: true, promised: 32, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 11}}
Supervisors of the node hang for 120 s, without a controller:
  Redis, 3 pods: {seconds: 114, lost: 2, promised: 15, during: [ControllerDown], reported_after: 33}
  Redis, 5 pods: {seconds: 9, lost: 210, two_leaders: true, promised: 32, during: [ControllerDown], reported_after: 4}
  PostgreSQL, 3 pods: {seconds: 118, promised: 10, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 10}}
  PostgreSQL, 5 pods: {seconds: 116, lost: 421, two_leaders: true, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 38, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  own package, 3 pods: {seconds: 120, two_leaders: true, promised: 16, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 11}}
  own package, 5 pods: {seconds: 116, lost: 6, two_leaders: true, promised: 32, during: [ControllerDown, NotServing], reported_after: 39, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  stateless, 3 pods: {seconds: 120, two_leaders: true, promised: 16, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 11}}
  stateless, 5 pods: {seconds: 119, two_leaders: true, promised: 32, during: [ControllerDown, NotServing], reported_after: 39}
Supervisor is slow for 60 s, without a controller:
  Redis, 3 pods: {seconds: 0, promised: 15}
  Redis, 5 pods: {seconds: 0, promised: 32}
  PostgreSQL, 3 pods: {seconds: 50, promised: 10, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 0}}
  PostgreSQL, 5 pods: {seconds: 50, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 0}}
  own package, 3 pods: {seconds: 50, promised: 16, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 0}}
  own package, 5 pods: {seconds: 50, promised: 32, during: [ControllerDown, NotServing], reported_after: 3, commands: {NotServing switchover: 0}}
  stateless, 3 pods: {seconds: 120, promised: 16, during: [ControllerDown, NotServing], reported_after: 4, commands: {NotServing switchover: 11}}
  stateless, 5 pods: {seconds: 118, promised: 32, during: [ControllerDown, NotServing], reported_after: 3, commands: {NotServing switchover: 10}}
Supervisor hangs, and its node dies after 200 s, without a controller:
  Redis, 3 pods: {seconds: 114, lost: 2, promised: 15, during: [ControllerDown], reported_after: 33}
  Redis, 5 pods: {seconds: 114, lost: 2, promised: 32, during: [ControllerDown], reported_after: 33}
  PostgreSQL, 3 pods: {seconds: 119, promised: 10, during: [ControllerDown, NotServing], reported_after: 4}
  PostgreSQL, 5 pods: {seconds: 119, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 4}
  own package, 3 pods: {seconds: 120, two_leaders: true, promised: 16, during: [ControllerDown, NotServing], reported_after: 4}
  own package, 5 pods: {seconds: 118, two_leaders: true, promised: 32, during: [ControllerDown, NotServing], reported_after: 4}
  stateless, 3 pods: {seconds: 120, two_leaders: true, promised: 16, during: [ControllerDown, NotServing], reported_after: 4}
  stateless, 5 pods: {seconds: 120, two_leaders: true, promised: 32, during: [ControllerDown, NotServing], reported_after: 4}
volume refuses writes, without a controller:
  Redis, 3 pods: {seconds: 600, promised: 15, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 17}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  Redis, 5 pods: {seconds: 600, promised: 32, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 16}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  PostgreSQL, 3 pods: {seconds: 134, promised: 10, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 15}}
  PostgreSQL, 5 pods: {seconds: 134, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 15}}
  own package, 3 pods: {seconds: 600, promised: 16, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 13}}
  own package, 5 pods: {seconds: 600, promised: 32, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 12}}
  stateless, 3 pods: {seconds: 0, promised: 16}
  stateless, 5 pods: {seconds: 0, promised: 32}
volume freezes, without a controller:
  Redis, 3 pods: {seconds: 600, promised: 15, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 17}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  Redis, 5 pods: {seconds: 600, promised: 32, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 16}, reason: 'Redis from `new` no longer has leader-unhealthy-after, which lost acknowledged writes. It pauses until the switchover that status prints.'}
  PostgreSQL, 3 pods: {seconds: 132, promised: 10, during: [ControllerDown, NotServing], reported_after: 25, commands: {NotServing switchover: 13}}
  PostgreSQL, 5 pods: {seconds: 132, before: [SynchronousPodsTogether], during: [ControllerDown, NotServing], reported_after: 25, commands: {NotServing switchover: 13}}
  own package, 3 pods: {seconds: 600, promised: 16, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 13}}
  own package, 5 pods: {seconds: 600, promised: 32, during: [ControllerDown, NotServing], reported_after: 5, commands: {NotServing switchover: 12}}
  stateless, 3 pods: {seconds: 0, promised: 16}
  stateless, 5 pods: {seconds: 0, promised: 32}
node dies, without a controller:
  Redis, 3 pods: {seconds: 130, lost: 1, promised: 15, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  Redis, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 5 pods: {seconds: 600, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NodeLost], reported_after: 50, commands: {NodeLost delete --force: 33, WaitingForData switchover --force: 2}, reason: 'status now prints the deletion only when a controller is back, so its time includes the start of the new pods.'}
  own package, 3 pods: {seconds: 130, lost: 1, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  own package, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 3 pods: {seconds: 130, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
node reboots in 30 s, without a controller:
  Redis, 3 pods: {seconds: 130, lost: 1, promised: 15, during: [ControllerDown, NotServing], reported_after: 35}
  Redis, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NotServing], reported_after: 35}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NotServing], reported_after: 35}
  PostgreSQL, 5 pods: {seconds: 130, lost: 1, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NotServing], reported_after: 35}
  own package, 3 pods: {seconds: 131, lost: 1, promised: 16, during: [ControllerDown, NotServing], reported_after: 35}
  own package, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NotServing], reported_after: 35}
  stateless, 3 pods: {seconds: 130, promised: 16, during: [ControllerDown, NotServing], reported_after: 35}
  stateless, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, NoLeader, NotServing], reported_after: 35}
node shuts down, without a controller:
  Redis, 3 pods: {seconds: 126, promised: 15, during: [ControllerDown, NoLeader], reported_after: 20}
  Redis, 5 pods: {seconds: 126, promised: 32, during: [ControllerDown, NoLeader], reported_after: 20}
  PostgreSQL, 3 pods: {seconds: 125, promised: 10, during: [ControllerDown, NoLeader], reported_after: 20}
  PostgreSQL, 5 pods: {seconds: 128, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader], reported_after: 21}
  own package, 3 pods: {seconds: 126, promised: 16, during: [ControllerDown, NoLeader], reported_after: 21}
  own package, 5 pods: {seconds: 126, lost: 1, promised: 32, during: [ControllerDown, DeadPeer, NoLeader], reported_after: 1, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  stateless, 3 pods: {seconds: 126, promised: 16, during: [ControllerDown, NoLeader], reported_after: 21}
  stateless, 5 pods: {seconds: 126, promised: 32, during: [ControllerDown, NoLeader], reported_after: 21, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
node is cut off for 100 s, without a controller:
  Redis, 3 pods: {seconds: 130, lost: 1, promised: 15, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  Redis, 5 pods: {seconds: 100, lost: 61, two_leaders: true, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 5 pods: {seconds: 100, lost: 485, two_leaders: true, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  own package, 3 pods: {seconds: 130, lost: 1, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  own package, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 3 pods: {seconds: 131, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 5 pods: {seconds: 131, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
kubelet hangs, without a controller:
  Redis, 3 pods: {seconds: 86, promised: 15, during: [ControllerDown, KubeletHangs, NoLeader, NodeLost, NotServing], reported_after: 1}
  Redis, 5 pods: {seconds: 86, promised: 32, during: [ControllerDown, KubeletHangs, NoLeader, NodeLost, NotServing], reported_after: 1}
  PostgreSQL, 3 pods: {seconds: 82, promised: 10, during: [ControllerDown, NoLeader, NodeLost, NotServing], reported_after: 1}
  PostgreSQL, 5 pods: {seconds: 82, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NodeLost, NotServing], reported_after: 1}
  own package, 3 pods: {seconds: 82, promised: 16, during: [ControllerDown, NoLeader, NodeLost, NotServing], reported_after: 1}
  own package, 5 pods: {seconds: 84, promised: 32, during: [ControllerDown, NoLeader, NodeLost, NotServing], reported_after: 1}
  stateless, 3 pods: {seconds: 82, promised: 16, during: [ControllerDown, NoLeader, NodeLost, NotServing], reported_after: 1}
  stateless, 5 pods: {seconds: 84, promised: 32, during: [ControllerDown, NoLeader, NodeLost, NotServing], reported_after: 1}
node stalls, and dies after 15 s, without a controller:
  Redis, 3 pods: {seconds: 130, lost: 1, promised: 15, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  Redis, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 5 pods: {seconds: 600, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NodeLost], reported_after: 50, commands: {NodeLost delete --force: 34, WaitingForData switchover --force: 1}, reason: 'status now prints the deletion only when a controller is back, so its time includes the start of the new pods.'}
  own package, 3 pods: {seconds: 130, lost: 1, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  own package, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 3 pods: {seconds: 130, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
node stalls for 100 s, without a controller:
  Redis, 3 pods: {seconds: 130, lost: 1, promised: 15, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  Redis, 5 pods: {seconds: 130, lost: 2, two_leaders: true, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 5 pods: {seconds: 128, lost: 179, two_leaders: true, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NodeLost], reported_after: 50, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  own package, 3 pods: {seconds: 130, lost: 2, two_leaders: true, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  own package, 5 pods: {seconds: 128, lost: 7, two_leaders: true, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  stateless, 3 pods: {seconds: 130, two_leaders: true, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 5 pods: {seconds: 130, two_leaders: true, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
node stays frozen, without a controller:
  Redis, 3 pods: {seconds: 130, lost: 1, promised: 15, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  Redis, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 3 pods: {seconds: 130, promised: 10, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  PostgreSQL, 5 pods: {seconds: 600, before: [SynchronousPodsTogether], during: [ControllerDown, NoLeader, NodeLost], reported_after: 50, commands: {NodeLost delete --force: 34, WaitingForData switchover --force: 6}, reason: 'The model has got the chart''s times for the Lease, which shifts its random delays'}
  own package, 3 pods: {seconds: 130, lost: 1, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  own package, 5 pods: {seconds: 130, lost: 1, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 3 pods: {seconds: 130, promised: 16, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}
  stateless, 5 pods: {seconds: 130, promised: 32, during: [ControllerDown, NoLeader, NodeLost], reported_after: 50}

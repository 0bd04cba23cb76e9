# Three Services for the pods of leader.yaml: for the leader, for its followers,
# and for the Supervisors' HTTP API.
#
# Writes go to `redis-leader`. The controller of habitat-webhook keeps the label
# habitat.sh/leader on the pod that leads.
apiVersion: v1
kind: Service
metadata:
  name: redis-leader
spec:
  selector: {app: redis-leader, habitat.sh/leader: "true"}
  ports:
    - {name: redis, port: 6379}
---
# Reads can go to `redis-followers`. The label habitat.sh/follower is on every
# Ready pod that does not lead.
apiVersion: v1
kind: Service
metadata:
  name: redis-followers
spec:
  selector: {app: redis-leader, habitat.sh/follower: "true"}
  ports:
    - {name: redis, port: 6379}

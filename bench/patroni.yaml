# Patroni with the Kubernetes API as its store. It writes the endpoints of the leader's Service itself, which is its
# fastest setup. Python and PostgreSQL come from the machine. patroni.py fills in the <values>.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: patroni}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: patroni}}
  template:
    metadata:
      labels: {app: patroni, cluster-name: patroni-leader}
    spec:
      schedulerName: <scheduler>
      serviceAccountName: patroni
      securityContext: {runAsUser: 42, runAsGroup: 0}
      containers:
        - name: patroni
          image: <image>
          command: [/usr/bin/python3, -m, patroni]
          env:
            - {name: PYTHONPATH, value: /patroni}
            - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: ADDRESS, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - name: PATRONI_CONFIGURATION
              value: |
                scope: patroni-leader
                name: $(NAME)
                kubernetes:
                  namespace: $(NAMESPACE)
                  labels: {app: patroni}
                  use_endpoints: true
                  pod_ip: $(ADDRESS)
                  ports: [{name: postgresql, port: 5432}]
                restapi: {listen: "0.0.0.0:8008", connect_address: "$(ADDRESS):8008"}
                bootstrap:
                  dcs: {synchronous_mode: quorum, postgresql: {use_pg_rewind: true}}
                  initdb: [data-checksums, {encoding: UTF8}, {locale: C}]
                postgresql:
                  listen: 0.0.0.0:5432
                  connect_address: $(ADDRESS):5432
                  bin_dir: <programs>
                  data_dir: /data/pgdata
                  pgpass: /tmp/pgpass
                  parameters: {unix_socket_directories: /tmp}
                  pg_hba: [host all all all scram-sha-256, host replication all all scram-sha-256]
                  authentication:
                    superuser: {username: <user>, password: <password>}
                    replication: {username: replication, password: <password>}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: patroni, mountPath: /patroni, readOnly: true}
            - {name: usr, mountPath: /usr, readOnly: true}
            - {name: usr, mountPath: /lib, subPath: lib, readOnly: true}
            - {name: usr, mountPath: /lib64, subPath: lib64, readOnly: true}
      volumes:
        - {name: patroni, hostPath: {path: <patroni>}}
        - {name: usr, hostPath: {path: /usr}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: patroni-leader}
spec:
  ports: [{name: postgresql, port: 5432}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: patroni}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: patroni}
rules:
  - {apiGroups: [""], resources: [endpoints, pods, services], verbs: [get, list, watch, create, patch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: patroni}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: patroni}
subjects: [{kind: ServiceAccount, name: patroni}]

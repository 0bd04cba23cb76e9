# core/mariadb 6.8.0, release 20261201000000.
# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: billing
  namespace: shop
spec:
  replicas: 1
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  serviceName: billing
  podManagementPolicy: Parallel  # no pod waits for another one to be Ready before it starts
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
      annotations:
        habitat.sh/service: mariadb
        habitat.sh/group: billing
        habitat.sh/ready-port: billing  # a pod is not Ready before this port is open
        habitat.sh/data-volume: data
        habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods
        # bind_address: other pods can log in as admin.
        # general_log: that log would have every query, and is never rotated.
        habitat.sh/config: |
          bind_address = """
          0.0.0.0
          skip-name-resolve
          init-file = /etc/service-cluster/login.sql
          [replaced]"""
          general_log = false
        # To see the default configuration: habitat-webhook new core/mariadb --defaults
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 42  # the service's own user; some programs need its name in the image
        runAsGroup: 0  # in images of Habitat packages, only this group can write below /hab
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # The service must own its data folder, and the root of a new volume belongs to root.
        - name: create-data
          image: core/mariadb:6.8.0-20261201000000
          imagePullPolicy: Never  # remove this if you write your registry before the image
          command: [mkdir, -p, /volume/service]
          volumeMounts:
            - {name: data, mountPath: /volume}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: billing
          image: core/mariadb:6.8.0-20261201000000
          imagePullPolicy: Never  # remove this if you write your registry before the image
          ports:
            - {name: billing, containerPort: 7000}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /hab/svc/mariadb/data, subPath: service}
            - {name: cluster, mountPath: /etc/service-cluster, readOnly: true}
            - {name: passwords, mountPath: /run/secrets/mariadb, readOnly: true}
      volumes:
        - {name: cluster, configMap: {name: billing-cluster}}
        - {name: passwords, secret: {secretName: billing-passwords}}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
# Keep this Secret out of Git. To change a password, follow https://github.com/habitat-webhook/habitat-webhook/blob/main/docs/passwords.md.
apiVersion: v1
kind: Secret
metadata:
  name: billing-passwords
  namespace: shop
type: habitat.sh/passwords-a83177b5  # kubectl refuses to put other generated values over these
stringData:
  password: "31139929b3a4d180ac604a1067c031fce161c2e08737a892"
---
apiVersion: v1
kind: Service
metadata:
  name: billing
  namespace: shop
spec:
  selector: {app: billing}
  ports:
    - {name: billing, port: 7000}
---
# The package's own hooks, or its service, read these files.
apiVersion: v1
kind: ConfigMap
metadata:
  name: billing-cluster
  namespace: shop
  labels: {app: billing}
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled  # Flux would replace the variables of shell scripts
data:
  login.sql: |
    SET @password = NULLIF(TRIM(TRAILING '\n' FROM LOAD_FILE('/run/secrets/mariadb/password')), '');
    EXECUTE IMMEDIATE CONCAT('GRANT ALL ON *.* TO admin IDENTIFIED BY ', QUOTE(@password), ' WITH GRANT OPTION');
    DELETE FROM mysql.global_priv WHERE User = '';
    DELETE FROM mysql.db WHERE Db IN ('test', 'test\\_%');
    FLUSH PRIVILEGES;

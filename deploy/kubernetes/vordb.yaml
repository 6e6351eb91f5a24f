# A three-node cluster with TLS and authentication. It needs the image and the secret `vordb`; see
# docs/operations/containers.md.

# Gives each pod a stable name for peer connections.
apiVersion: v1
kind: Service
metadata:
  name: vordb-peers
  labels: { app.kubernetes.io/name: vordb }
spec:
  clusterIP: None
  # A node becomes ready only after it has reached the others.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: vordb }
  ports:
    - { name: cluster, port: 7001 }
---
# Routes clients to the ready pods.
apiVersion: v1
kind: Service
metadata:
  name: vordb
  labels: { app.kubernetes.io/name: vordb }
spec:
  selector: { app.kubernetes.io/name: vordb }
  ports:
    - { name: https, port: 4001 }
    - { name: binary, port: 5001 }
    - { name: redis, port: 6379 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: vordb
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: vordb }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: vordb
spec:
  serviceName: vordb-peers
  replicas: 3
  # The first three pods create the cluster together, so none can wait for another to be ready.
  podManagementPolicy: Parallel
  # A node is ready before it has caught up. This delays the next step of a rolling update.
  minReadySeconds: 30
  selector:
    matchLabels: { app.kubernetes.io/name: vordb }
  template:
    metadata:
      labels: { app.kubernetes.io/name: vordb }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A node exits by itself, but first waits while a restarted member catches up.
      terminationGracePeriodSeconds: 3600
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: vordb }
      containers:
        - name: vordb
          image: vordb:0.2.0
          env:
            - name: VORDB_NODE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: PEERS
              value: vordb-peers.$(POD_NAMESPACE).svc
            - name: VORDB_ADVERTISE
              value: $(VORDB_NODE_ID).$(PEERS)
            - name: VORDB_SEED_NODES
              value: vordb-0.$(PEERS):7001,vordb-1.$(PEERS):7001,vordb-2.$(PEERS):7001
            - { name: VORDB_CLUSTER_SECRET_FILE, value: /run/secrets/vordb/cluster.secret }
            - { name: VORDB_ADMIN_SECRET_FILE, value: /run/secrets/vordb/admin.secret }
            - { name: VORDB_TLS_CERT_FILE, value: /run/secrets/vordb/node.crt }
            - { name: VORDB_TLS_KEY_FILE, value: /run/secrets/vordb/node.key }
            - { name: VORDB_REDIS_PORT, value: "6379" }
            - { name: VORDB_LOG_FORMAT, value: json }
          ports:
            - { name: https, containerPort: 4001 }
            - { name: binary, containerPort: 5001 }
            - { name: redis, containerPort: 6379 }
            - { name: cluster, containerPort: 7001 }
          # The ports open after the store has been recovered.
          startupProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            periodSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: https, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 3
          # The node derives its thread counts and cache sizes from these limits.
          resources:
            limits: { cpu: "2", memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/vordb }
            - { name: secrets, mountPath: /run/secrets/vordb, readOnly: true }
      volumes:
        - name: secrets
          secret:
            secretName: vordb
            # The node rejects world-readable secrets, which the default mode would produce.
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }

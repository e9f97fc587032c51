# This manifest starts three independent servers for locks, each in its own zone. Clients must use all three servers:
# locks-0.locks:6379,locks-1.locks:6379,locks-2.locks:6379
#
# The servers require a password, because any pod of the cluster could otherwise change your locks. Create it first:
# kubectl create secret generic locks --from-literal=password="$(openssl rand -hex 32)"
# If the servers already run without a password, give the password to all clients before you apply this manifest.
#
# The manifest has not run on a real cluster. See "Kubernetes" in docs/redlock.md, which also has advice for a new installation.
apiVersion: v1
kind: Service
metadata:
  name: locks
spec:
  clusterIP: None # gives each server its own DNS name, because clients connect to every server
  publishNotReadyAddresses: true # clients must use a restarted server while it does not count as ready yet
  selector:
    app: locks
  ports:
    - port: 6379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: locks
spec:
  serviceName: locks
  replicas: 3
  selector:
    matchLabels:
      app: locks
  template:
    metadata:
      labels:
        app: locks
    spec:
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: locks
      containers:
        - name: valkey
          image: valkey/valkey:9
          args: [valkey-server, --appendonly, "yes", --maxmemory, 100mb, --maxmemory-policy, noeviction, --requirepass, "$(REDISCLI_AUTH)"]
          env:
            - name: REDISCLI_AUTH # the probe reads this variable too
              valueFrom:
                secretKeyRef:
                  name: locks
                  key: password
          ports:
            - containerPort: 6379
          readinessProbe:
            # This delay is the pause before a drain or an update stops the next server. The delay must cover the
            # cache of the cluster's DNS (usually 30 s), your restart guard, and your longest expiry. A drain would ignore
            # minReadySeconds.
            initialDelaySeconds: 90
            exec:
              command: [valkey-cli, -e, ping] # without -e, the probe would pass while the server loads its data
          resources:
            requests: {cpu: 100m, memory: 150Mi}
            limits: {memory: 250Mi} # no CPU limit, because a slow server delays all clients
          volumeMounts:
            - name: data
              mountPath: /data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
---
# When Kubernetes drains machines, it stops a server only while both others are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: locks
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: locks

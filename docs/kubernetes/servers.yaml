# This manifest starts three independent servers for locks, each in its own zone. Clients must use all three servers:
# locks-0.locks:6379,locks-1.locks:6379,locks-2.locks:6379
apiVersion: v1
kind: Service
metadata:
  name: locks
spec:
  clusterIP: None # gives each server its own DNS name, because clients connect to every server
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
  minReadySeconds: 60 # the pause before the next server is updated; must not be shorter than WithRestartGuard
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
          args: [valkey-server, --appendonly, "yes", --maxmemory, 100mb, --maxmemory-policy, noeviction]
          ports:
            - containerPort: 6379
          readinessProbe:
            exec:
              command: [valkey-cli, ping]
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
# When Kubernetes drains machines, it stops only one of the servers at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: locks
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: locks

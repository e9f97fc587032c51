# Before a replica of this service starts, it migrates the schema of the database. Because of the lock, only one replica
# migrates the schema at a time, even during a rolling update. The next replica then finds that the schema is up to
# date.
#
# The image must contain the command redlatch. See "Installation" in docs/command.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  selector:
    matchLabels:
      app: shop
  template:
    metadata:
      labels:
        app: shop
    spec:
      initContainers:
        - name: migrate
          image: registry.example.com/shop:1.0.0
          command: [redlatch, run, --wait, 10m, shop-schema, --, /shop, migrate]
          env:
            - name: REDLATCH_REDIS
              value: locks-0.locks:6379,locks-1.locks:6379,locks-2.locks:6379 # the servers of servers.yaml
            - name: REDLATCH_PASSWORD # redlatch removes it from the environment of the migration
              valueFrom:
                secretKeyRef:
                  name: locks
                  key: password
      containers:
        - name: shop
          image: registry.example.com/shop:1.0.0
          args: [serve]

# This CronJob writes a report once a night, even if it runs in several clusters. Apply this manifest to each cluster,
# with the same Redis. Because of the lock, the script runs in only one cluster at a time. The script itself must check
# whether tonight's report already exists. If the report exists, the script must do nothing.
#
# The image must contain the command redlatch. To copy it into the image, add this line to the Dockerfile:
#
#     COPY --from=registry.example.com/redlatch:0.2.0 /redlatch /usr/local/bin/
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nightly-report
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3 # after the exit statuses 69 and 75, a retry may succeed
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 30
          containers:
            - name: report
              image: registry.example.com/report:1.0.0
              command: [redlatch, run, --max-hold, 2h, nightly-report, --, /report.sh]
              env:
                - name: REDLATCH_REDIS
                  value: rediss://reports@redis.example.com:6380
                - name: REDLATCH_PASSWORD # redlatch removes it from the environment of the script
                  valueFrom:
                    secretKeyRef:
                      name: redis
                      key: password

# This CronJob writes a report once a night, even if it runs in several clusters. Apply this manifest to each cluster,
# with the same Redis. One cluster runs the script, and the others stand by. If the script fails or its pod is evicted,
# another pod runs it. A Job succeeds only after the script has succeeded somewhere. A crash just after the work can
# repeat the work, so the script must tolerate a second run.
#
# The image must contain the command redlatch. See "Installation" in docs/command.md.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nightly-report
spec:
  schedule: "0 2 * * *"
  timeZone: Etc/UTC # the same in all clusters, and without daylight saving time
  startingDeadlineSeconds: 3600 # with activeDeadlineSeconds, less than --once: a late Job must still find the lock
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3 # retries a failed script, and the exit statuses 69, 75 and 124
      activeDeadlineSeconds: 36000
      template:
        spec:
          restartPolicy: Never
          terminationGracePeriodSeconds: 30
          containers:
            - name: report
              image: registry.example.com/report:1.0.0
              command:
                - redlatch
                - run
                - --once=12h # half the period
                - --wait=7h # stand by for at most one period, and leave time for --max-hold before activeDeadlineSeconds
                - --max-hold=2h
                - --conflict-exit-code=0 # -E 0: this Job also succeeds if another pod has written the report
                - nightly-report
                - --
                - /report.sh
              env:
                - name: REDLATCH_REDIS
                  value: rediss://reports@redis.example.com:6380
                - name: REDLATCH_PASSWORD # redlatch removes it from the environment of the script
                  valueFrom:
                    secretKeyRef:
                      name: redis
                      key: password

# This CronJob writes a report once a night, even if it runs in several clusters. Apply this manifest to each cluster,
# with the same Redis. One cluster runs the script, and the Jobs of the other clusters succeed without running it. If the
# script fails, redlatch releases the lock, and the Job retries. A crash just after the work can repeat the work, so the
# script must tolerate a second run.
#
# The image must contain the command redlatch. See "Installation" in docs/command.md.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nightly-report
spec:
  schedule: "0 2 * * *"
  timeZone: Etc/UTC # the same in all clusters, and without daylight saving time
  startingDeadlineSeconds: 3600 # with activeDeadlineSeconds, less than --min-hold: a late Job must still find the lock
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
                - --min-hold=12h # after a success, keep the lock for half the period
                - --conflict-exit-code=0 # succeed if another cluster runs the script, or has run it
                # The wait must outlast the lock of an evicted pod, or a retry would succeed without the work. That lock
                # can last for terminationGracePeriodSeconds plus --expiry. The default expiry is 30 s.
                - --wait=70s
                - --max-hold=2h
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

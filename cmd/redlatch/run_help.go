//go:build unix

package main

// runHelp is the template for redlatch run --help, which has at most 80 lines. Further facts belong in runManual.
const runHelp = `{{firstParagraph .}}

Examples:
  redlatch run report -- ./report.sh            # wait for the lock
  redlatch run --once 5m -w 10m sync ./sync.sh  # on one host, every 10 minutes
  redlatch run -w 1m30s backup -c 'pg_dump shop > shop.sql'   # use a shell

{{.UsageString}}
` + runStatuses + `

Redlatch cannot end a job behind a client such as docker exec, kubectl exec or
ssh, so the job can continue without the lock. Run redlatch on the far side.
In a systemd unit, set KillMode=mixed, or the command receives SIGTERM twice.

For the whole manual, run 'man redlatch-run' or 'redlatch help run'.
`

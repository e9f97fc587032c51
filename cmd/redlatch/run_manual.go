//go:build unix

package main

// runManual is the full description of redlatch run, for its manual page and for redlatch help run.
const runManual = `Run waits for the lock NAME, runs the command, and releases the lock when the
command has ended. So the command runs on one machine at a time.

A duration is a number of seconds, such as 90 or 0.5, or has units, such as
500ms, 1m30s, 1d12h or 1w. A day is 24 hours.

Cron jobs:

` + onceHelp + `

The command:

The command runs in a new process group, and without a shell unless you use -c
or a script without #!. If PATH is not set, redlatch searches /usr/local/bin,
/usr/bin and /bin.

As with flock(1), the command does not lead its group. So "redlatch run NAME
setsid JOB" holds the lock for the job, and returns the job's status. To signal
its group, a script uses "kill 0", not "kill -- -$$".

Redlatch holds the lock until all processes of the command have ended. On Linux,
they include those in other process groups, as below timeout(1) or set -m. On
other systems, they are only the group in which the command starts, and one that
the command creates for itself.

If the command exits by itself, its remaining processes keep the lock until they
end, as with flock(1). After --grace, redlatch names one of them on stderr. Only
--max-hold limits that wait, so stop your helpers before the script exits. With
-o, they continue without the lock instead.

Those processes might be part of the work. If --max-hold or a loss ends them,
the status is therefore 124 or 75. If a signal interrupts them after a success,
the status is 128 plus its number. The command's success still counts for
--min-hold. It also counts for --once, except after a signal. After a loss,
redlatch acquires the lock again to record the success. That fails if another
client is faster, or if the servers are away for longer than --expiry.

The environment of the command contains these variables:

    REDLATCH_NAME     the name of the lock
    REDLATCH_FENCE    a fencing token: a number that is greater for each new
                      holder of the lock; not set with --no-fence or --shared
    REDLATCH_PERMIT   the number of the permit, from 0 to K-1; 0 without
                      --permits
    REDLATCH_VALUE    the value that identifies this holder on the servers
    REDLATCH_UNTIL    the time at which the lock expires unless redlatch renews
                      it, in seconds since 1970

For the fencing token, the servers must let scripts call TIME. Otherwise,
redlatch exits at once with the status 69, unless you use --no-fence.

Redlatch removes the passwords of the servers from the environment of the
command. If the command itself uses redlatch, set REDLATCH_PASSWORD_FILE, which
redlatch does not remove.

Signals:

Redlatch forwards INT, TERM and QUIT to the command's processes, and USR1 and
USR2 to the command's own process. Without a terminal, HUP asks for a reload, so
it too goes only to the command's own process. With a terminal, HUP goes to all.
Redlatch drops the immediate copy of a signal that timeout(1) sends.

If the command ends after a signal, its other processes have the time of
--grace to end by themselves. Then they receive SIGTERM, and SIGKILL after
another --grace. If redlatch has forwarded the signal, a status of 0 then
becomes 128 plus its number. After a SIGTERM, redlatch first waits for the
processes that ran at that time, until the lock is lost or --max-hold has
passed. In a systemd unit, set KillMode=mixed, or the processes receive SIGTERM
from both systemd and redlatch.

The terminal:

The command has the terminal from the start if its caller only waits for it: at
a prompt, in a script or a Makefile, or before "| tee". Ctrl-C then reaches the
command first. When the command has ended, redlatch interrupts the calling
script too. A caller that reads from the terminal during the run stops.

In other pipelines and below make -j, the command begins in the background, and
receives the terminal when it reads from it. A tool that finds itself in the
background may skip its prompt. To prevent that, begin the command with stty:

    redlatch run deploy -c 'stty "$(stty -g)"; ./deploy.sh' </dev/tty

Processes that redlatch cannot end:

If the command exits by itself, a daemon that has forked and called setsid, as
with setsid -f, continues without the lock. But if a signal, a loss or
--max-hold stops the command, redlatch also ends its processes in other
sessions. That includes both a step below su -c and a daemon. It spares only a
daemon that a trap starts after a signal from redlatch.

A job behind a client such as docker exec, kubectl exec or ssh outlives that
client. Run redlatch on the far side instead.

Only root can kill the processes of another user, so use "sudo redlatch run NAME
COMMAND" instead of "redlatch run NAME sudo COMMAND". Such a process keeps the
lock until it ends, or for a while after --max-hold. But if the command has
exited by itself and the process is in another process group, redlatch names the
process and releases the lock.

Waiting:

Redlatch waits for a holder silently, except on a terminal. It reports failing
servers, the pause after a restart, and the restart guard on stderr. Without
--permits, it also reports a key that never expires, a long --min-hold, and a
nested run. If -n or -w gives up on a lock that a failed server might have
granted, redlatch names that server, even with -E 0.

If redlatch gives up on a key that never expires, or that holds other data such
as a hash, the status is 64, whatever -E says.

Do not nest runs for one lock, because the inner run waits for the outer one.
Even a reader inside a reader does so if a writer waits between them.

Expiry and loss:

While the command runs, redlatch renews the lock. If the lock is about to
expire, or was lost, the command's processes receive SIGTERM, and SIGKILL after
--grace. With the defaults, a command survives an outage of the servers of about
13 seconds. If it needs more time to stop, raise --grace and --expiry together.
Redlatch rejects an expiry that is too short for --grace or --node-timeout.

If redlatch itself is killed, its watchdog kills the command's processes.

Readers and permits:

` + sharedHelp + `

With --permits K, up to K commands run at the same time. Each permit is a lock
of its own, with its own fencing tokens and its own --min-hold. Permit 0 is the
plain lock. If hosts use different numbers, the greatest one is the limit.

Restarts and failovers:

A server that has lost a key could grant the lock to a second holder. By
default, redlatch guards against that if scripts may call INFO.

If the server restarts without its append-only file while redlatch waits,
redlatch pauses for one --expiry, at most 30 seconds. If -w ends first, the
status is 69. After a failover, a waiting redlatch pauses for a second longer,
unless that would take more than half of the rest of -w.

With one server, a holder whose key is lost in this way sends SIGTERM, and sets
a stand-in: a new key that keeps other clients out until the command has ended.
That needs an --expiry of at most 30 seconds. To give holders time, redlatch
makes a short pause of 2 seconds on a server that has just started or become the
master. If it cannot pause, as with -n or several servers, it starts the command
a second later on a server that has just started.

A server that is nearly full grants no lock once it has evicted a key, if its
maxmemory-policy evicts locks first.

--restart-guard 0 turns all of that off.

The default does not cover a new or hurried run that arrives before the
stand-in, or a lock that --once or --min-hold retains. For those, give all
clients of the lock --start-delay or --restart-guard, which replace the default.
The time must cover their longest --expiry, plus the time for which an old
master keeps serving after a failover. To test a value, pass it to redlatch
check.

With --start-delay, redlatch holds the lock for that time before it starts the
command. -n, -w and --max-hold do not count the delay. --min-hold counts it, but
the delay does not protect a retained lock. A signal during the delay releases
the lock, and redlatch exits with 128 plus the number of the signal.

--restart-guard protects a retained lock only if it lasts as long as --once or
--min-hold. A shorter guard prevents overlaps, but a finished job can run again.

The guard needs INFO and TIME in scripts, and on a Redis Cluster a NAME with the
hash tag {redlatch}, as in app:{redlatch}:report. Its waiting period begins when
a client first uses the guard on a new, restarted or promoted server. With -n,
that first run fails with the status 69, even if the restart was long ago. To
avoid this, run redlatch check with the same --restart-guard every minute.

` + flockHelp + `

` + connectHelp + `

` + runStatuses

// runExamples contains the examples in the manual of redlatch run.
const runExamples = `  # Wait for the lock, and then run the script.
  redlatch run nightly-report -- ./report.sh

  # Do not wait, and exit with 99 if another machine runs the script.
  redlatch run -n -E 99 nightly-report -- ./report.sh

  # Finish once, although the crontabs of several hosts start it
  # every 10 minutes.
  redlatch run --once 5m -w 10m clean-up -- ./clean-up.sh

  # The same, but also exit with 0 if another host has finished the job.
  redlatch run --once 5m -w 10m -E 0 clean-up -- ./clean-up.sh

  # Run one migration at a time, even through a failover
  # of a Redis Cluster.
  redlatch run --start-delay 38 schema -- ./migrate.sh

  # Run beside other readers, but never beside a run without -s.
  redlatch run -s catalog -- ./read.sh

  # Run on at most three machines at a time.
  redlatch run --permits 3 export -- ./export.sh

  # Wait for 10 seconds at most, and use a shell.
  redlatch run -w 10 backup \
    -c 'pg_dump shop > shop.sql && gzip -f shop.sql'`

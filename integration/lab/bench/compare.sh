#!/bin/bash
# Runs the same tests with redlatch run, flock, etcdctl lock and consul lock, and prints the results. The table in
# docs/bench/comparison.md shows these results.
#
# The script needs these four commands, and socat. Redis, etcd and a Consul agent must listen on their default ports on
# 127.0.0.1. The script takes some minutes, because Consul keeps a lost lock for up to 45 seconds.
set -u
tools=${*:-redlatch flock etcdctl consul}
dir=$(mktemp -d)
trap 'pkill -KILL -f "$dir" ; rm -rf "$dir"' EXIT
export ETCDCTL_API=3 dir

# with TOOL [cut] SCRIPT: runs a script while TOOL holds the lock $lock. With "cut", TOOL connects to its server through
# a proxy on port 7000. The caller starts this proxy, and later kills it to cut the connection.
with() {
    local tool=$1 port=
    shift
    [ "$1" = cut ] && { shift; port=7000; }
    echo "$1" >"$dir/script.$BASHPID"
    case $tool in
    redlatch) exec redlatch run --expiry 4 --grace 0.5 --redis "127.0.0.1:${port:-6379}" "$lock" sh "$dir/script.$BASHPID" ;;
    flock) exec flock "$dir/$lock" sh "$dir/script.$BASHPID" ;;
    etcdctl) exec etcdctl lock --ttl 4 --endpoints "127.0.0.1:${port:-2379}" "$lock" -- sh "$dir/script.$BASHPID" ;;
    consul) exec consul lock -child-exit-code -http-addr "127.0.0.1:${port:-8500}" "$lock" "exec sh $dir/script.$BASHPID" ;;
    esac 2>"$dir/errors.$BASHPID"
}

# The first holder runs this script, which writes the current time to a file again and again.
alive='while :; do date +%s%N >>$dir/alive; sleep 0.02; done'

# overlap: prints for how long the first holder continued after the next holder had acquired the lock.
overlap() {
    local last next
    last=$(tail -n 1 "$dir/alive") next=$(head -n 1 "$dir/next" 2>/dev/null)
    [ -n "$next" ] || { echo "no other client acquired the lock"; return; }
    if [ "$last" -gt "$next" ]; then echo "two holders for at least $(((last - next) / 1000000)) ms"; else echo "one at a time"; fi
}

# next: starts another client, and waits for up to 70 seconds until this client acquires the lock. It then prints
# whether the first holder continued.
next() {
    (with "$tool" 'date +%s%N >>$dir/next; sleep 2') &
    local waiter=$!
    for _ in $(seq 700); do [ -s "$dir/next" ] && break; sleep 0.1; done
    sleep 1.5
    overlap
    kill -KILL $waiter 2>/dev/null
}

row() { printf '%-9s %-50s %s\n' "$tool" "$1" "$2"; }

# fresh: ends the processes of the previous test, and chooses a new lock for the next test.
fresh() {
    pkill -KILL -f "$dir/script" 2>/dev/null
    rm -f "$dir"/alive "$dir"/next "$dir"/order
    lock=lock-$RANDOM$RANDOM
    export lock
}

for tool in $tools; do
    fresh
    (with "$tool" 'exit 3') >/dev/null
    row "exit status if the command exits with 3" "$?"

    fresh
    (with "$tool" 'sleep 2') &
    sleep 0.5
    for i in 1 2 3 4 5; do (with "$tool" "echo $i >>\$dir/order") >/dev/null & sleep 0.2; done
    for _ in $(seq 100); do [ "$(wc -l <"$dir/order" 2>/dev/null)" = 5 ] && break; sleep 0.2; done
    row "order in which five waiting clients acquire it" "$(tr '\n' ' ' <"$dir/order")"

    fresh
    (with "$tool" 'sleep 60 & echo $! >$dir/child; wait') &
    sleep 1
    kill -KILL $!
    sleep 0.5
    if grep -q '^State:.[^Z]' "/proc/$(cat "$dir/child")/status"; then row "killed with SIGKILL: its child process" "continues"; else row "killed with SIGKILL: its child process" "ends"; fi

    if [ "$tool" != flock ]; then
        case $tool in redlatch) to=6379 ;; etcdctl) to=2379 ;; consul) to=8500 ;; esac
        for ignore in "" "trap '' TERM; "; do
            fresh
            set -m # the proxy and its children form a process group
            socat tcp-listen:7000,fork,reuseaddr,bind=127.0.0.1 tcp:127.0.0.1:$to &
            proxy=$!
            set +m
            sleep 0.3
            (with "$tool" cut "$ignore$alive") &
            sleep 1.5
            kill -KILL -- "-$proxy"
            row "network failure${ignore:+, and the command ignores SIGTERM}" "$(next)"
        done
    fi

    fresh
    (with "$tool" "$alive") &
    sleep 1
    kill -STOP $!
    row "stopped for longer than the expiry" "$(next)"
    kill -CONT $! 2>/dev/null

    fresh
    (with "$tool" "($alive) & true") >/dev/null &
    sleep 1
    row "the command leaves a background process" "$(next)"
done 2>/dev/null

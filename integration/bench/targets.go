package main

import (
	"context"

	"github.com/redlatch/redlatch/integration/internal/report"
)

// targets lists the performance goals of redlatch. Each goal is set against a physical limit, such as the round-trip
// time, or against another lock library that uses the same Redis client.
var targets = []report.Target{
	{Number: 1, What: "free locks whose hooks report a wait, of 20,000", Figure: "free", Goal: 0},
	{Number: 2, What: "one server, no contention, redigo: time of Lock and Unlock / redsync's", Figure: "single", Goal: 0.9},
	{Number: 3, What: "64 names at once, go-redis, `NewBatchingPool`: locks per second / redsync's", Figure: "names go-redis", Goal: 3, AtLeast: true},
	{Number: 4, What: "64 names at once, rueidis, `NewBatchingPool`: locks per second / rueidis's alone", Figure: "names rueidis", Goal: 1.4, AtLeast: true},
	{Number: 5, What: "64 names at once, redigo, `NewBatchingPool`: locks per second / redsync's", Figure: "names redigo", Goal: 2.5, AtLeast: true},
	{Number: 6, What: "1 ms away, one server: time / that of redigo alone", Figure: "away 1", Goal: 1.05},
	{Number: 6, What: "1 ms away, three servers: time / that of redigo alone", Figure: "away 3", Goal: 1.05},
	{Number: 7, What: "1 ms away: handoff between two processes, in round trips", Figure: "away handoff", Goal: 2.5},
	{Number: 7, What: "1 ms away: longest wait of two processes / redsync's", Figure: "away wait", Goal: 0.05},
	{Number: 8, What: "2,000 goroutines wait for a lock: commands per second", Figure: "waiting commands", Goal: 10},
	{Number: 8, What: "2,000 goroutines wait for a lock: memory / redsync's", Figure: "waiting memory", Goal: 0.8},
	{Number: 9, What: "100 ms away, rueidis: locks that `Do` loses, of 10,000", Figure: "held redlatch/rueidis", Goal: 0},
	{Number: 9, What: "100 ms away, go-redis, `NewBatchingPool`: locks that `Do` loses, of 10,000", Figure: "held batching/go-redis", Goal: 0},
	{Number: 10, What: "three servers, one hung: time / that without a fault", Figure: "hung", Goal: 1.2},
	{Number: 11, What: "a holder crashes: from the expiry of its key to the next holder", Figure: "crash", Goal: 5, Unit: " ms"},
	{Number: 12, What: "busy server, redigo: 99th percentile of the time / redsync's", Figure: "busy redigo", Goal: 1},
	{Number: 12, What: "busy server, go-redis: 99th percentile of the time / redsync's", Figure: "busy go-redis", Goal: 1},
	{Number: 12, What: "busy server, rueidis: 99th percentile of the time / redsync's", Figure: "busy rueidis", Goal: 1},
}

// permitsTargets lists the goals of the section "permits", which has its own table in results.md.
var permitsTargets = []report.Target{
	{Number: 13, What: "3 permits: share of the time for which they are busy", Figure: "permits busy 3", Goal: 90, AtLeast: true, Unit: " %"},
	{Number: 13, What: "20 permits: share of the time for which they are busy", Figure: "permits busy 20", Goal: 90, AtLeast: true, Unit: " %"},
	{Number: 13, What: "200 permits: share of the time for which they are busy", Figure: "permits busy 200", Goal: 90, AtLeast: true, Unit: " %"},
	{Number: 13, What: "3 permits: commands for each acquired permit", Figure: "permits commands 3", Goal: 10},
	{Number: 13, What: "20 permits: commands for each acquired permit", Figure: "permits commands 20", Goal: 10},
	{Number: 13, What: "200 permits: commands for each acquired permit", Figure: "permits commands 200", Goal: 10},
	{Number: 14, What: "100 free names, 1 ms away: time of `DoAll` / that of nested `Do`", Figure: "several", Goal: 0.1},
}

// A section is a group of related measurements.
type section struct {
	name  string
	about string
	run   func(context.Context, *bench) error // takes each measurement once
}

var sections = []section{
	{"free", "target 1: free locks, some of which were contended before", free},
	{"single", "target 2: one lock that only one client wants", single},
	{"names", "targets 3 to 5: 64 goroutines, each with a lock of its own", names},
	{"away", "targets 6 and 7: servers behind a network with a round trip of 1 ms", away},
	{"waiting", "target 8: 2,000 goroutines that wait for one lock", waiting},
	{"held", "target 9: a process that holds 10,000 locks", held},
	{"hung", "target 10: three servers, one of which hangs", hung},
	{"crash", "target 11: holders that crash", crash},
	{"busy", "target 12: a server that is busy with other clients", busy},
	{"permits", "targets 13 and 14: contended permits, and DoAll of 100 names", permits},
	{"capacity", "how many locks 10 connections keep on a server 100 ms away", capacity},
	{"handoff", "2, 16 and 64 processes that contend for one lock", handoff},
	{"tasks", "tasks that need no lock, with and without one", tasks},
}

package main

import "context"

// A section is a group of related measurements.
type section struct {
	name  string
	about string
	runs  int                                 // 5, unless a run is long and its results hardly vary
	run   func(context.Context, *bench) error // takes each measurement once
}

var sections = []section{
	{"weight", "allocations of a call, and the size of a binary", 1, weight},
	{"throughput", "locks per second with 1 to 640 goroutines, on one server and on a Cluster", 5, throughput},
	{"native", "Do with and without the default pause, a renewed Mutex and Once, locally and 1 ms away", 5, native},
	{"single", "one lock that only one client wants", 5, single},
	{"away", "servers behind a network with a round trip of 1 ms", 5, away},
	{"busy", "a server that is busy with other clients", 5, busy},
	{"handoff", "2, 16 and 64 processes that contend for one lock", 5, handoff},
	{"awayhandoff", "the handoff between two processes 1 ms away", 5, awayHandoff},
	{"hotlock", "8 processes that acquire one lock 1 ms away in a loop", 5, hotLock},
	{"hotname", "64 goroutines of one process that contend for a lock 1 ms away", 5, hotName},
	{"three", "free and hot locks on one server and on three, also with one ten times as far away", 5, three},
	{"failed", "a free lock, a hot lock and single tries while one of three servers is dead or hangs", 3, failed},
	{"requests", "callers that give up, below and above the capacity of a lock", 5, requests},
	{"distant", "overloaded locks and saturated permits on a server 40 ms away", 3, distant},
	{"peak", "held locks and GETs beside a burst that exhausts the client's connections", 3, peak},
	{"earlyfault", "three servers, one of which fails early in a hold", 1, earlyFault},
	{"waiting", "2,000 goroutines that wait for one lock", 5, waiting},
	{"capacity", "how many locks 10 connections keep on a server 100 ms away", 1, capacity},
	{"held", "processes that hold 10,000 locks on a server 100 ms away", 1, held},
	{"several", "DoAll of 100 names", 5, several},
	{"tasks", "tasks that need no lock, with and without one", 5, tasks},
	{"crowd", "100, 300 and 1,000 Lockers that wait for one lock on three servers", 3, crowd},
}

//go:build unix

package main

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	miniserver "github.com/alicebob/miniredis/v2/server"

	"github.com/redlatch/redlatch/internal/protocol"
)

// readerOf returns the value of a reader with the given owner.
func readerOf(text string) string {
	return fmt.Sprintf("%s/ABCDEFGH%09x%s", text, crc32.ChecksumIEEE([]byte(text)), protocol.ReaderSuffix)
}

// setReaders lets readers with the given owners hold the lock "job".
func setReaders(server *miniredis.Miniredis, owners ...string) {
	setLock(server, "job", protocol.ReadersMarker)
	for _, text := range owners {
		server.ZAdd("job:redlatch:{job}:readers", float64(time.Now().Add(time.Hour).UnixMilli()), readerOf(text))
	}
}

func TestReadersAreShown(t *testing.T) {
	server := useServer(t)
	setReaders(server, "web/5", "web/4", "web/3", "web/2", "WithShared", "a\nb")
	server.ZAdd("job:redlatch:{job}:queue", 1, " "+valueOf("web/6"))
	server.ZAdd("job:redlatch:{job}:queue", 2, " "+readerOf("web/7"))
	wantMatch(t, outputOf(t, 0, "status", "job"), `job: held by 6 readers, 1m left
  reader: WithShared (ABCDEFGH...)
  reader: "a\nb" (ABCDEFGH...)
  reader: web, process 2 (ABCDEFGH...)
  reader: web, process 3 (ABCDEFGH...)
  reader: web, process 4 (ABCDEFGH...)
  and 1 more
  1. waiting for .+: web, process 6 (ABCDEFGH...)
  2. waiting for .+ as a reader: web, process 7 (ABCDEFGH...)
`)
	wantMatch(t, outputOf(t, 0, "status", "--json", "job"), `.+"waited_ms":\d+},{.+"shared":true}],"waiting":2,"readers":6}`+"\n")
	for _, values := range []string{"--values=false", "--values"} {
		wantMatch(t, outputOf(t, 0, "list", values), "NAME.+\njob .+ 2  6 readers\n")
		wantMatch(t, outputOf(t, 0, "list", values, "--json"),
			`{"name":"job","verdict":"held","owner":"redlatch:readers","retained":false,"left_ms":60000,"waiting":2,"readers":6}`+"\n")
	}
}

func TestReadersCountOnAQuorum(t *testing.T) {
	var addresses []string
	for _, owners := range [][]string{{"a"}, {"b"}, {"a", "b", "c"}} {
		server := miniredis.RunT(t)
		setReaders(server, owners...)
		addresses = append(addresses, server.Addr())
	}
	t.Setenv("REDLATCH_REDIS", strings.Join(addresses, ","))
	wantMatch(t, outputOf(t, 0, "status", "job"), `job: held by 2 readers, 1m left
  .+ held by 1 reader, 1m left
  .+ held by 1 reader, 1m left
  .+ held by 3 readers, 1m left
  reader: a (ABCDEFGH...)
  reader: b (ABCDEFGH...)
`)
	wantMatch(t, outputOf(t, 0, "list"), "NAME.+\njob .+ 2 readers\n")
}

// A repeated release of the marker could end the lock of later readers.
func TestBreakReplacesTheMarker(t *testing.T) {
	server := useServer(t)
	setReaders(server, "a", "b")
	var namesMarker atomic.Bool // in the last script
	server.Server().SetPreHook(func(_ *miniserver.Peer, command string, args ...string) bool {
		if strings.HasPrefix(command, "EVAL") && slices.Contains(args, "job") {
			namesMarker.Store(slices.Contains(args, protocol.ReadersMarker))
		}
		return false
	})
	outputOf(t, 0, "break", "--yes", "--now", "job")
	if namesMarker.Load() || server.Exists("job") {
		t.Errorf("got a release of the marker: %t, and the keys %q, want a release of another value", namesMarker.Load(), server.Keys())
	}
}

func TestBreakMarkerWithoutReadersOrExpiry(t *testing.T) {
	useServer(t).Set("job", protocol.ReadersMarker)
	wantMatch(t, outputOf(t, 0, "break", "--yes", "--now", "job"), "job: held by readers, never expires\njob was released.+\n")
}

package main

import (
	"fmt"

	"github.com/gomodule/redigo/redis"

	"github.com/redlatch/redlatch/integration/servers"
)

// witnessKey is written before the load. After a restart, it shows whether the server has loaded any data.
const witnessKey = "witness"

// prepareRestart writes the witness, and saves a snapshot if the event needs one. That snapshot is older than all locks.
func prepareRestart(server *servers.Server, e event) error {
	if _, err := server.Do("SET", witnessKey, 1); err != nil {
		return err
	}
	if e != snapshotRestart {
		return nil
	}
	_, err := server.Do("SAVE")
	return err
}

// restart kills a server, and starts it again. It returns an error unless the server has the data that the event says.
func restart(server *servers.Server, e event) error {
	if err := server.Kill(); err != nil {
		return err
	}
	if err := server.Start(); err != nil {
		return err
	}
	found, err := redis.Bool(server.Do("EXISTS", witnessKey))
	if err != nil {
		return err
	}
	if found != e.loadsData() {
		return fmt.Errorf("the restarted server has loaded data: got %t, want %t", found, e.loadsData())
	}
	return nil
}

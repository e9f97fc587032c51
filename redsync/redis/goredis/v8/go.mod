module github.com/redlatch/redlatch/redsync/redis/goredis/v8

go 1.27.0

require (
	github.com/go-redis/redis/v8 v8.11.5
	github.com/redlatch/redlatch v0.0.0-20270108144639-c8a37d57724b
	github.com/redlatch/redlatch/redsync v0.0.0-20270108144639-c8a37d57724b
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/dgryski/go-rendezvous v0.0.0-20200823014737-9f7001d12a5f // indirect
	github.com/go-redsync/redsync/v4 v4.11.0 // indirect
)

replace (
	github.com/redlatch/redlatch => ../../../..
	github.com/redlatch/redlatch/redsync => ../../../../redsync
)

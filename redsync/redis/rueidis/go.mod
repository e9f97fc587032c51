module github.com/redlatch/redlatch/redsync/redis/rueidis

go 1.27.0

require (
	github.com/redis/rueidis v1.0.72
	github.com/redis/rueidis/rueidiscompat v1.0.72
	github.com/redlatch/redlatch v0.0.0-20270108144639-c8a37d57724b
	github.com/redlatch/redlatch/pool/rueidis v0.0.0-20270108144639-c8a37d57724b
	github.com/redlatch/redlatch/redsync v0.0.0-20270108144639-c8a37d57724b
)

require (
	github.com/go-redsync/redsync/v4 v4.11.0 // indirect
	golang.org/x/sys v0.47.0 // indirect
)

replace (
	github.com/redlatch/redlatch => ../../..
	github.com/redlatch/redlatch/pool/rueidis => ../../../pool/rueidis
	github.com/redlatch/redlatch/redsync => ../../../redsync
)

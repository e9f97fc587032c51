module github.com/redlatch/redlatch/redsync

go 1.27.0

require (
	github.com/go-redsync/redsync/v4 v4.11.0
	github.com/gomodule/redigo v1.9.3
	github.com/petermattis/goid v0.0.0-20261202000921-637b57f4e54c
	github.com/redlatch/redlatch v0.0.0-20270108144639-c8a37d57724b
)

replace github.com/redlatch/redlatch => ../

module github.com/redlatch/redlatch/pool/rueidis

go 1.27.0

require (
	github.com/redis/rueidis v1.0.60
	github.com/redlatch/redlatch v0.0.0-20270108144639-c8a37d57724b
)

require golang.org/x/sys v0.31.0 // indirect

replace github.com/redlatch/redlatch => ../..

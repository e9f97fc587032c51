module github.com/redlatch/redlatch

go 1.27.0

require github.com/gomodule/redigo v1.9.3

module github.com/redlatch/redlatch/cmd/redlatch

go 1.27.0

require (
	github.com/alicebob/miniredis/v2 v2.41.0
	github.com/creack/pty v1.1.25
	github.com/redis/go-redis/v9 v9.24.1
	github.com/redlatch/redlatch v0.0.0-20270110125551-4f7eb28df5ff
	github.com/spf13/cobra v1.10.2
	github.com/spf13/pflag v1.1.0
	golang.org/x/sys v0.51.0
	golang.org/x/term v0.49.0
	golang.org/x/text v0.45.0
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/cpuguy83/go-md2man/v2 v2.0.7 // indirect
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/russross/blackfriday/v2 v2.1.0 // indirect
	github.com/yuin/gopher-lua v1.1.2 // indirect
	go.uber.org/atomic v1.12.0 // indirect
	go.yaml.in/yaml/v3 v3.0.6 // indirect
)

// Package sqltest tests package fence on SQL databases. It always tests SQLite, which runs in the test program. It also
// tests PostgreSQL if the environment variable REDLATCH_POSTGRES contains its address (host=… user=… dbname=…, or a
// URL). The file example_test.go shows how a program uses a lock and a database together.
package sqltest

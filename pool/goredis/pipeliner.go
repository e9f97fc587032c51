package goredis

import (
	"context"
	"reflect"

	"github.com/redis/go-redis/v9"

	"github.com/redlatch/redlatch/internal/driver"
)

// isAutoPipeliner reports whether a client of go-redis is a *redis.AutoPipeliner. Older versions lack that type.
func isAutoPipeliner(client any) bool { return reflect.TypeOf(client).Elem().Name() == "AutoPipeliner" }

// isBarePipeliner reports whether client is a *redis.AutoPipeliner without a wrapper. The second argument is the result
// of driver.Unwrap.
func isBarePipeliner(client redis.UniversalClient, own []any) bool {
	return len(own) == 1 && isAutoPipeliner(own[0]) && own[0] == any(client)
}

// isClusterPipeliner reports whether a client of go-redis is the AutoPipeliner of a cluster client.
func isClusterPipeliner(client any) bool {
	_, cluster := driver.Pipelined(client).(*redis.ClusterClient)
	return cluster && isAutoPipeliner(client)
}

// hidesValues reports whether an AutoPipeliner hides the context values of its callers from hooks. It passes them on only
// with FullDuplex. The method is called by reflection, because older versions of go-redis lack the type.
func hidesValues(pipeliner redis.UniversalClient) bool {
	config := reflect.ValueOf(pipeliner).MethodByName("Config")
	if !config.IsValid() {
		return true
	}
	fullDuplex := config.Call(nil)[0].FieldByName("FullDuplex")
	return !fullDuplex.IsValid() || !fullDuplex.Bool()
}

// pipelined returns the Pipelined function of a goredis.Client, or nil.
func pipelined(client redis.UniversalClient, own []any) func(context.Context, []any) func() (any, error) {
	if !isBarePipeliner(client, own) {
		return nil
	}
	return func(ctx context.Context, args []any) func() (any, error) {
		_, send := process(ctx, client, args)
		return send
	}
}

// A valueless is a context without its values. If the pipelines hide the values, and a command that
// bypasses them had values, a hook could derive another key from them.
type valueless struct{ context.Context }

func (valueless) Value(any) any { return nil }

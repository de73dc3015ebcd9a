// rueidis with its client-side cache. Reads use one node and writes another. It prints its results for report.ts.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidisaside"
	"github.com/redis/rueidis/rueidislock"
)

// The context of the running check. It ends long before a cache entry expires, so only an invalidation can refresh one.
var ctx context.Context

func check(name string, body func()) {
	var cancel context.CancelFunc
	ctx, cancel = context.WithTimeout(context.Background(), time.Minute)
	defer func() {
		cancel()
		if failure := recover(); failure != nil {
			fmt.Printf("fail\t%s\t%v\n", name, failure)
		} else {
			fmt.Printf("pass\t%s\n", name)
		}
	}()
	body()
}

func must[T any](value T, err error) T {
	equal(err, nil)
	return value
}

func equal(actual, expected any) {
	if !reflect.DeepEqual(actual, expected) {
		panic(fmt.Sprintf("expected %v, got %v", expected, actual))
	}
}

func until(what string, condition func() bool) {
	for !condition() {
		time.Sleep(10 * time.Millisecond)
		if ctx.Err() != nil {
			panic("timed out: " + what)
		}
	}
}

func options(node int, tracking ...string) rueidis.ClientOption {
	return rueidis.ClientOption{InitAddress: []string{os.Args[1+node]}, ClientTrackingOptions: tracking}
}

type clients struct{ reader, writer rueidis.Client }

func checkCache(name string, body func(clients), tracking ...string) {
	check(name, func() {
		reader := must(rueidis.NewClient(options(0, tracking...)))
		defer reader.Close()
		writer := must(rueidis.NewClient(options(1)))
		defer writer.Close()
		body(clients{reader, writer})
	})
}

func (c clients) write(words ...string) {
	equal(c.writer.Do(ctx, c.writer.B().Arbitrary(words...).Build()).Error(), nil)
}

// Waits until the reader serves the value from its cache. The empty string stands for a missing key.
func (c clients) caches(key, expected string) {
	until(fmt.Sprintf("%s is cached as %q", key, expected), func() bool {
		result := c.reader.DoCache(ctx, c.reader.B().Get().Key(key).Cache(), time.Hour)
		value := ""
		if !rueidis.IsRedisNil(result.Error()) {
			value = must(result.ToString())
		}
		return value == expected && result.IsCacheHit()
	})
}

func (c clients) follows(key string) {
	c.caches(key, "")
	for _, value := range []string{"1", "2", "3"} {
		c.write("SET", key, value)
		c.caches(key, value)
	}
	c.write("DEL", key)
	c.caches(key, "")
}

func checkInvalidation() {
	checkCache("connects", func(c clients) { c.write("PING") })
	checkCache("DoCache follows writes through another node", func(c clients) { c.follows("plain") })
	checkCache("DoCache follows the client's own writes", func(c clients) { clients{c.reader, c.reader}.follows("own") })
	checkCache("BCAST with a prefix", func(c clients) { c.follows("user:1") }, "PREFIX", "user:", "BCAST")
	checkCache("OPTOUT", func(c clients) { c.follows("optout") }, "OPTOUT")
	for _, command := range [][]string{
		{"EVAL", "return redis.call('DEL', KEYS[1])", "1", "key"},
		{"RENAME", "key", "renamed"},
		{"PEXPIRE", "key", "300"},
		{"FLUSHALL"},
	} {
		checkCache(command[0]+" invalidates", func(c clients) {
			c.write("SET", "key", "1")
			c.caches("key", "1")
			c.write(command...)
			c.caches("key", "")
		})
	}
	checkCache("a cached hash follows its fields", func(c clients) {
		for _, value := range []string{"1", "2"} {
			c.write("HSET", "hash", "field", value)
			until("the field is cached as "+value, func() bool {
				result := c.reader.DoCache(ctx, c.reader.B().Hgetall().Key("hash").Cache(), time.Hour)
				return must(result.AsStrMap())["field"] == value && result.IsCacheHit()
			})
		}
	})
	checkCache("MGetCache follows 500 keys", func(c clients) {
		for _, value := range []string{"1", "2"} {
			keys, command := []string{}, []string{"MSET"}
			for i := range 500 {
				keys = append(keys, "many:"+strconv.Itoa(i))
				command = append(command, keys[i], value)
			}
			c.write(command...)
			until("all keys are cached as "+value, func() bool {
				current := 0
				for _, message := range must(rueidis.MGetCache(c.reader, ctx, time.Hour, keys)) {
					if must(message.ToString()) == value && message.IsCacheHit() {
						current++
					}
				}
				return current == len(keys)
			})
		}
	})
	checkCache("a read that races with a write leaves no stale value", func(c clients) {
		for i := range 200 {
			key := "race:" + strconv.Itoa(i)
			go c.writer.Do(ctx, c.writer.B().Set().Key(key).Value("1").Build())
			c.caches(key, "1")
		}
	})
}

func locker(node int, prefix string) rueidislock.Locker {
	// By default each attempt times out after 20 ms, which an fsync on a busy machine can exceed.
	option := rueidislock.LockerOption{ClientOption: options(node), KeyPrefix: prefix, TryNextAfter: time.Second}
	return must(rueidislock.NewLocker(option))
}

func checkLock(name string, body func(held context.Context, release func(), other rueidislock.Locker)) {
	check(name, func() {
		first := locker(0, name)
		defer first.Close()
		second := locker(1, name)
		defer second.Close()
		held, release, err := first.WithContext(ctx, "lock")
		equal(err, nil)
		defer release()
		body(held, release, second)
	})
}

func checkRecipes() {
	checkLock("rueidislock excludes, and wakes a waiter", func(held context.Context, release func(), other rueidislock.Locker) {
		_, _, err := other.TryWithContext(ctx, "lock")
		if !errors.Is(err, rueidislock.ErrNotLocked) {
			panic(fmt.Sprintf("expected %v, got %v", rueidislock.ErrNotLocked, err))
		}
		equal(held.Err(), nil)
		time.AfterFunc(500*time.Millisecond, release)
		_, releaseOther, err := other.WithContext(ctx, "lock")
		equal(err, nil)
		defer releaseOther()
		equal(held.Err(), context.Canceled)
	})
	checkLock("rueidislock cancels a holder whose lock is taken", func(held context.Context, _ func(), other rueidislock.Locker) {
		_, release, err := other.ForceWithContext(ctx, "lock")
		equal(err, nil)
		defer release()
		<-held.Done()
		equal(held.Err(), context.Canceled)
	})
	check("rueidisaside loads a value once for two clients", func() {
		results := make(chan string, 2)
		for node := range 2 {
			client := must(rueidisaside.NewClient(rueidisaside.ClientOption{ClientOption: options(node)}))
			defer client.Close()
			go func() {
				value, err := client.Get(ctx, time.Hour, "aside", func(context.Context, string) (string, error) {
					time.Sleep(500 * time.Millisecond)
					return strconv.Itoa(node), nil
				})
				if err != nil {
					value = err.Error()
				}
				results <- value
			}()
		}
		equal(must(strconv.Atoi(<-results)), must(strconv.Atoi(<-results)))
	})
}

func main() {
	checkInvalidation()
	checkRecipes()
	fmt.Println("done")
}

// Two Centrifuge servers with the Redis broker, each on its own node, and a WebSocket client of each. It prints its results for report.ts.
package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/centrifugal/centrifuge"
	client "github.com/centrifugal/centrifuge-go"
)

const perServer = 300

func check(name string, body func()) {
	defer func() {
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
	for start := time.Now(); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			panic("timed out: " + what)
		}
	}
}

type server struct {
	node *centrifuge.Node
	url  string
}

func start(address string) server {
	node := must(centrifuge.New(centrifuge.Config{}))
	shard := must(centrifuge.NewRedisShard(node, centrifuge.RedisShardConfig{Address: address}))
	node.SetBroker(must(centrifuge.NewRedisBroker(node, centrifuge.RedisBrokerConfig{Shards: []*centrifuge.RedisShard{shard}})))
	node.OnConnecting(func(context.Context, centrifuge.ConnectEvent) (centrifuge.ConnectReply, error) {
		return centrifuge.ConnectReply{Credentials: &centrifuge.Credentials{UserID: "ada"}}, nil
	})
	node.OnConnect(func(c *centrifuge.Client) {
		c.OnSubscribe(func(_ centrifuge.SubscribeEvent, reply centrifuge.SubscribeCallback) {
			reply(centrifuge.SubscribeReply{Options: centrifuge.SubscribeOptions{EnablePositioning: true, EnableRecovery: true}}, nil)
		})
	})
	equal(node.Run(), nil)
	var handler http.Handler = centrifuge.NewWebsocketHandler(node, centrifuge.WebsocketConfig{})
	return server{node, strings.Replace(httptest.NewServer(handler).URL, "http", "ws", 1)}
}

func (s server) publish(channel string, count int) {
	for range count {
		must(s.node.Publish(channel, []byte("{}"), centrifuge.WithHistory(10*perServer, time.Hour)))
	}
}

// A server ends the subscription when it sees a gap in the offsets, and the client then subscribes again.
type listener struct {
	connection                          *client.Client
	subscriptions, received, misordered atomic.Uint64
}

func (s server) listen(channel string) *listener {
	l := &listener{connection: client.NewJsonClient(s.url, client.Config{})}
	subscription := must(l.connection.NewSubscription(channel))
	subscription.OnSubscribed(func(client.SubscribedEvent) { l.subscriptions.Add(1) })
	subscription.OnPublication(func(event client.PublicationEvent) {
		if event.Offset != l.received.Add(1) {
			l.misordered.Add(1)
		}
	})
	equal(subscription.Subscribe(), nil)
	equal(l.connection.Connect(), nil)
	until("the client subscribes", func() bool { return l.subscriptions.Load() == 1 })
	return l
}

func main() {
	var servers []server
	check("two servers start", func() { servers = []server{start(os.Args[1]), start(os.Args[2])} })
	check("concurrent publications arrive in order, and no client is disconnected", func() {
		listeners := []*listener{servers[0].listen("chat"), servers[1].listen("chat")}
		var publishers sync.WaitGroup
		for _, s := range append(servers, servers...) {
			publishers.Go(func() { s.publish("chat", perServer/2) })
		}
		publishers.Wait()
		for _, l := range listeners {
			until("all publications arrive", func() bool { return l.received.Load() >= 2*perServer })
			equal([]uint64{l.subscriptions.Load(), l.misordered.Load()}, []uint64{1, 0})
		}
	})
	check("the history has every publication", func() {
		history := must(servers[1].node.History("chat", centrifuge.WithLimit(centrifuge.NoLimit)))
		equal(len(history.Publications), 2*perServer)
		equal(history.Offset, uint64(2*perServer))
	})
	check("a client that reconnects recovers what it has missed", func() {
		l := servers[0].listen("news")
		servers[1].publish("news", 5)
		until("the first publications arrive", func() bool { return l.received.Load() == 5 })
		equal(l.connection.Disconnect(), nil)
		servers[1].publish("news", 5)
		equal(l.connection.Connect(), nil)
		until("the others are recovered", func() bool { return l.received.Load() == 10 })
		equal(l.misordered.Load(), uint64(0))
	})
	fmt.Println("done")
}

// go-redis in cluster mode. clients/failover/cluster-scenario.ts describes the output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

var ctx = context.Background()

func main() {
	addresses := os.Args[1:]
	// Given several addresses, NewUniversalClient returns a cluster client.
	universal := redis.NewUniversalClient(&redis.UniversalOptions{Addrs: addresses, ClientName: "go-universal"})
	clients := map[string]*redis.ClusterClient{
		"go-redis":     redis.NewClusterClient(&redis.ClusterOptions{Addrs: addresses, ClientName: "go-redis"}),
		"go-universal": universal.(*redis.ClusterClient),
	}
	for name, client := range clients {
		go write(name, client)
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		for name, client := range clients {
			if size, keys, err := list(client); err != nil {
				fmt.Println(name, "refused", err)
			} else {
				fmt.Println(name, "listed", size, strings.Join(keys, " "))
			}
		}
	}
}

func write(name string, client *redis.ClusterClient) {
	for round := 0; ; round++ {
		if err := client.HSet(ctx, fmt.Sprint("key:", round%40), fmt.Sprint(name, ":", round), 1).Err(); err != nil {
			fmt.Println(name, "failed", err)
		} else {
			fmt.Println(name, "wrote", round, time.Now().UnixMilli())
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func list(client *redis.ClusterClient) (size int64, keys []string, err error) {
	if size, err = client.DBSize(ctx).Result(); err != nil {
		return
	}
	var lock sync.Mutex
	err = client.ForEachMaster(ctx, func(ctx context.Context, master *redis.Client) error {
		lock.Lock()
		defer lock.Unlock()
		scan := master.Scan(ctx, 0, "", 0).Iterator()
		for scan.Next(ctx) {
			keys = append(keys, scan.Val())
		}
		return scan.Err()
	})
	return
}

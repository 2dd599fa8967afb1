// Puts or gets values of 1 MiB through etcd's Go client, with its default settings.
//
//	client put|get COUNT ENDPOINT...
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	valueBytes = 1 << 20
	keyCount   = 30
	callers    = 4
)

type call func(ctx context.Context, client *clientv3.Client, key string) error

func put(ctx context.Context, client *clientv3.Client, key string) error {
	value := make([]byte, valueBytes)
	rand.Read(value)

	_, err := client.Put(ctx, key, string(value))
	return err
}

func get(ctx context.Context, client *clientv3.Client, key string) error {
	response, err := client.Get(ctx, key)
	if err != nil {
		return err
	}

	if len(response.Kvs) != 1 || len(response.Kvs[0].Value) != valueBytes {
		return fmt.Errorf("the response lacks a value of %d bytes", valueBytes)
	}
	return nil
}

func connect(endpoints []string) []*clientv3.Client {
	var clients []*clientv3.Client
	for _, endpoint := range endpoints {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
		if err != nil {
			log.Fatalf("cannot connect to %s: %v", endpoint, err)
		}
		clients = append(clients, client)
	}
	return clients
}

func main() {
	const usage = "usage: client put|get COUNT ENDPOINT..."
	if len(os.Args) < 4 {
		log.Fatal(usage)
	}
	run := map[string]call{"put": put, "get": get}[os.Args[1]]
	count, err := strconv.Atoi(os.Args[2])
	if run == nil || err != nil {
		log.Fatal(usage)
	}

	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	clients := connect(os.Args[3:])

	keys := make(chan string, count)
	for number := range count {
		keys <- fmt.Sprint("value/", number%keyCount)
	}
	close(keys)

	// The callers are spread over the members, so most puts are forwarded to the leader.
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() {
			for key := range keys {
				if err := run(ctx, clients[caller%len(clients)], key); err != nil {
					log.Fatalf("cannot %s %s: %v", os.Args[1], key, err)
				}
			}
		})
	}
	running.Wait()
}

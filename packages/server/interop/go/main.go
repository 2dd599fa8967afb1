// The Go client of etcd and its concurrency package, as they come, against a cluster.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const timeout = 60 * time.Second

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func expect(holds bool, what string, values ...any) {
	if !holds {
		log.Panicf(what, values...)
	}
}

// restartLeader asks the caller of this program, and returns when it is done.
func restartLeader() {
	fmt.Println("@restart")
	_, err := bufio.NewReader(os.Stdin).ReadString('\n')
	check(err)
}

func session(client *clientv3.Client) *concurrency.Session {
	one, err := concurrency.NewSession(client, concurrency.WithTTL(20))
	check(err)
	return one
}

// locks lets several sessions add to a number, each in a transaction that only the holder of the lock can commit.
func locks(ctx context.Context, client *clientv3.Client) {
	const workers, rounds = 5, 4
	var holders atomic.Int32
	var group sync.WaitGroup
	for range workers {
		group.Add(1)
		go func() {
			defer group.Done()
			own := session(client)
			defer own.Close()
			mutex := concurrency.NewMutex(own, "/lock")
			for range rounds {
				check(mutex.Lock(ctx))
				expect(holders.Add(1) == 1, "two hold the lock")
				before, err := client.Get(ctx, "/sum")
				check(err)
				sum := 0
				if len(before.Kvs) > 0 {
					sum, err = strconv.Atoi(string(before.Kvs[0].Value))
					check(err)
				}
				done, err := client.Txn(ctx).If(mutex.IsOwner()).Then(clientv3.OpPut("/sum", strconv.Itoa(sum+1))).Commit()
				check(err)
				expect(done.Succeeded, "the holder does not pass the fence")
				holders.Add(-1)
				check(mutex.Unlock(ctx))
			}
		}()
	}
	group.Wait()
	after, err := client.Get(ctx, "/sum")
	check(err)
	expect(string(after.Kvs[0].Value) == strconv.Itoa(workers*rounds), "the sum is %s", after.Kvs[0].Value)
	fmt.Println("ok locks with a fence")
}

func tryLock(ctx context.Context, client *clientv3.Client) {
	first, second := session(client), session(client)
	defer second.Close()
	check(concurrency.NewMutex(first, "/try").TryLock(ctx))
	other := concurrency.NewMutex(second, "/try")
	expect(errors.Is(other.TryLock(ctx), concurrency.ErrLocked), "a second one has the lock")
	// The end of the session releases it.
	check(first.Close())
	check(other.Lock(ctx))
	fmt.Println("ok the end of a session releases its lock")
}

func elections(ctx context.Context, client *clientv3.Client) {
	first, second := session(client), session(client)
	defer first.Close()
	defer second.Close()
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	observed := concurrency.NewElection(second, "/election").Observe(watching)
	leader := concurrency.NewElection(first, "/election")
	check(leader.Campaign(ctx, "a"))
	expect(string((<-observed).Kvs[0].Value) == "a", "the first leader is not observed")
	follower := concurrency.NewElection(second, "/election")
	elected := make(chan error, 1)
	go func() { elected <- follower.Campaign(ctx, "b") }()
	check(leader.Proclaim(ctx, "c"))
	expect(string((<-observed).Kvs[0].Value) == "c", "the new value is not observed")
	check(leader.Resign(ctx))
	check(<-elected)
	expect(string((<-observed).Kvs[0].Value) == "b", "the next leader is not observed")
	expect(follower.Rev() > leader.Rev(), "the fence does not rise")
	fmt.Println("ok elections")
}

// transfers moves amounts between accounts by software transactional memory.
func transfers(ctx context.Context, client *clientv3.Client) {
	const accounts = 4
	for i := range accounts {
		_, err := client.Put(ctx, fmt.Sprint("/account/", i), "100")
		check(err)
	}
	var group sync.WaitGroup
	for worker := range 4 {
		group.Add(1)
		go func() {
			defer group.Done()
			for i := range 10 {
				from, to := fmt.Sprint("/account/", (worker+i)%accounts), fmt.Sprint("/account/", (worker+i+1)%accounts)
				_, err := concurrency.NewSTM(client, func(stm concurrency.STM) error {
					a, _ := strconv.Atoi(stm.Get(from))
					b, _ := strconv.Atoi(stm.Get(to))
					stm.Put(from, strconv.Itoa(a-worker))
					stm.Put(to, strconv.Itoa(b+worker))
					return nil
				}, concurrency.WithAbortContext(ctx))
				check(err)
			}
		}()
	}
	group.Wait()
	all, err := client.Get(ctx, "/account/", clientv3.WithPrefix())
	check(err)
	sum := 0
	for _, kv := range all.Kvs {
		value, _ := strconv.Atoi(string(kv.Value))
		sum += value
	}
	expect(sum == 100*accounts, "the sum is %d", sum)
	fmt.Println("ok software transactional memory")
}

// watch counts the events of writes that go on while the leader is restarted.
func watch(ctx context.Context, client *clientv3.Client) {
	const writes = 200
	events := client.Watch(clientv3.WithRequireLeader(ctx), "/watched/", clientv3.WithPrefix(), clientv3.WithRev(1))
	written := make(chan int, 1)
	go func() {
		count := 0
		for i := range writes {
			// A write that failed may have been applied: each has a key of its own, and is written until it is there.
			for {
				done, err := client.Txn(ctx).
					If(clientv3.Compare(clientv3.CreateRevision(fmt.Sprint("/watched/", i)), "=", 0)).
					Then(clientv3.OpPut(fmt.Sprint("/watched/", i), strconv.Itoa(i))).Commit()
				if err == nil {
					if done.Succeeded {
						count++
					}
					break
				}
				check(ctx.Err())
				time.Sleep(50 * time.Millisecond)
			}
			time.Sleep(5 * time.Millisecond)
		}
		written <- count
	}()
	restartLeader()
	next, last := 0, int64(0)
	for next < writes {
		response, open := <-events
		expect(open, "the watch has ended")
		if response.Err() != nil {
			// Without a leader the watch ends, as it was asked to, and goes on from the next revision.
			events = client.Watch(clientv3.WithRequireLeader(ctx), "/watched/", clientv3.WithPrefix(), clientv3.WithRev(last+1))
			continue
		}
		for _, event := range response.Events {
			expect(string(event.Kv.Value) == strconv.Itoa(next), "event %s instead of %d", event.Kv.Value, next)
			expect(event.Kv.ModRevision > last, "the revision goes back")
			last = event.Kv.ModRevision
			next++
		}
	}
	<-written
	fmt.Println("ok a watch misses nothing while the leader restarts")
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(os.Getenv("ENDPOINTS"), ","),
		DialTimeout: timeout,
	})
	check(err)
	defer client.Close()
	locks(ctx, client)
	tryLock(ctx, client)
	elections(ctx, client)
	transfers(ctx, client)
	watch(ctx, client)
	endings(client)
}

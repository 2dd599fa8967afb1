// Goal: the Go client never sends a write again that was applied, however its call ends. The rule is "A write is never
// repeated" in docs/concepts/guarantees.md. Method: each write puts a key of its own, whose version counts how often
// the write was applied.
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The keys under this prefix make a response of 2.8 MB, far more than the client's flow-control window.
const largePrefix = "/large/"

// stallingClient is a client of one member. While it is stalled, it reads nothing from its connections.
type stallingClient struct {
	*clientv3.Client
	isStalled atomic.Bool
	// connection is the newest connection.
	connection atomic.Pointer[stallingConnection]
}

type stallingConnection struct {
	net.Conn
	isStalled *atomic.Bool
	isClosed  atomic.Bool
}

func (connection *stallingConnection) Read(buffer []byte) (int, error) {
	count, err := connection.Conn.Read(buffer)
	for connection.isStalled.Load() && !connection.isClosed.Load() {
		time.Sleep(10 * time.Millisecond)
	}
	return count, err
}

func (connection *stallingConnection) Close() error {
	connection.isClosed.Store(true)
	return connection.Conn.Close()
}

// connect returns a client whose connection is established.
func connect(ctx context.Context, endpoint string) *stallingClient {
	client := &stallingClient{}
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		plain, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		connection := &stallingConnection{Conn: plain, isStalled: &client.isStalled}
		client.connection.Store(connection)
		return connection, nil
	}

	var err error
	client.Client, err = clientv3.New(clientv3.Config{
		Endpoints:   []string{endpoint},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)},
		// The client would log each of the failures that are intended here.
		Logger: zap.NewNop(),
	})
	check(err)

	_, err = client.Get(ctx, "/any")
	check(err)
	return client
}

func waitUntil(ctx context.Context, holds func() bool) {
	for !holds() {
		check(ctx.Err())
		time.Sleep(50 * time.Millisecond)
	}
}

func timesApplied(ctx context.Context, client *clientv3.Client, key string) int64 {
	found, err := client.Get(ctx, key)
	check(err)
	if len(found.Kvs) == 0 {
		return 0
	}
	return found.Kvs[0].Version
}

// endpointOf returns the leader's endpoint, or that of a follower.
func endpointOf(ctx context.Context, client *clientv3.Client, wantsLeader bool) (found string) {
	waitUntil(ctx, func() bool {
		for _, endpoint := range client.Endpoints() {
			member, err := client.Status(ctx, endpoint)
			if err == nil && member.Leader != 0 && (member.Leader == member.Header.MemberId) == wantsLeader {
				found = endpoint
			}
		}
		return found != ""
	})
	return found
}

// stalledWrite is a transaction that the leader has applied, and whose response its client does not read.
type stalledWrite struct {
	endpoint string
	client   *stallingClient
	cancel   context.CancelFunc
}

// endStalledWrite lets `end` bring a stalled write to its end, and checks that it fails, and was applied once.
func endStalledWrite(ctx context.Context, observer *clientv3.Client, cause string, end func(stalledWrite)) error {
	key := "/once/" + cause
	endpoint := endpointOf(ctx, observer, true)
	client := connect(ctx, endpoint)
	defer client.Close()
	writing, cancel := context.WithCancel(ctx)
	defer cancel()

	client.isStalled.Store(true)
	ended := make(chan error, 1)
	go func() {
		// A member drops the largest responses first, so this one is twice as large as those of claimMemory.
		largeRange := clientv3.OpGet(largePrefix, clientv3.WithPrefix())
		_, err := client.Txn(writing).Then(clientv3.OpPut(key, "v"), largeRange, largeRange).Commit()
		ended <- err
	}()
	waitUntil(ctx, func() bool { return timesApplied(ctx, observer, key) > 0 })

	end(stalledWrite{endpoint, client, cancel})
	client.isStalled.Store(false)
	err := <-ended

	count := timesApplied(ctx, observer, key)
	expect(count == 1, "the write was applied %d times when %s", count, cause)
	expect(err != nil, "the write has not failed when %s", cause)
	fmt.Println("ok a write is applied once when", cause)
	return err
}

// A member counts a call that it has dropped for its memory under this code.
var droppedTxn = regexp.MustCompile(`(?m)^grpc_server_handled_total\{.*"ResourceExhausted".*"Txn".*\} [1-9]`)

// claimMemory fills the member's 512 MiB for large responses with unread ones, until it drops the stalled write's.
func claimMemory(ctx context.Context, endpoint string) {
	const connections, callsEach = 12, 24
	for range connections {
		reader := connect(ctx, endpoint)
		defer reader.Close()
		reader.isStalled.Store(true)
		for range callsEach {
			go reader.Get(ctx, largePrefix, clientv3.WithPrefix())
		}
	}

	waitUntil(ctx, func() bool {
		response, err := http.Get(endpoint + "/metrics")
		check(err)
		defer response.Body.Close()
		metrics, err := io.ReadAll(response.Body)
		check(err)
		return droppedTxn.Match(metrics)
	})
}

func stalledWrites(ctx context.Context, observer *clientv3.Client) {
	err := endStalledWrite(ctx, observer, "its response's memory is needed", func(write stalledWrite) {
		claimMemory(ctx, write.endpoint)
	})
	expect(status.Code(err) == codes.Internal, "the dropped response is reported as %v", err)

	endStalledWrite(ctx, observer, "its connection breaks", func(write stalledWrite) {
		check(write.client.connection.Load().Close())
	})
	endStalledWrite(ctx, observer, "its context is canceled", func(write stalledWrite) { write.cancel() })
	endStalledWrite(ctx, observer, "its member restarts", func(stalledWrite) { restartLeader() })
}

// oversizedResponse asks for more than the 248 MiB that a response may have.
func oversizedResponse(ctx context.Context, observer *clientv3.Client) {
	const key = "/once/oversized"
	client := connect(ctx, endpointOf(ctx, observer, true))
	defer client.Close()
	operations := []clientv3.Op{clientv3.OpPut(key, "v")}
	for range 120 {
		operations = append(operations, clientv3.OpGet(largePrefix, clientv3.WithPrefix()))
	}

	_, err := client.Txn(ctx).Then(operations...).Commit()

	expect(status.Code(err) == codes.Internal, "the oversized response is reported as %v", err)
	expect(timesApplied(ctx, observer, key) == 1, "the write with an oversized response was not applied once")
	fmt.Println("ok a write is applied once when its response is too large")
}

// forwardedWrites writes at a follower while the leader restarts. Every other write has a deadline that is too short.
func forwardedWrites(ctx context.Context, observer *clientv3.Client) {
	const prefix = "/forwarded/"
	client := connect(ctx, endpointOf(ctx, observer, false))
	defer client.Close()

	var isOver atomic.Bool
	var writers sync.WaitGroup
	for writer, patience := range []time.Duration{timeout, timeout, 2 * time.Millisecond, 20 * time.Millisecond} {
		writers.Go(func() {
			for i := 0; !isOver.Load(); i++ {
				writing, cancel := context.WithTimeout(ctx, patience)
				// Any outcome is allowed.
				client.Put(writing, fmt.Sprint(prefix, writer, "/", i), "v")
				cancel()
			}
		})
	}
	waitUntil(ctx, func() bool { return timesApplied(ctx, observer, prefix+"0/0") > 0 })
	restartLeader()
	endpointOf(ctx, observer, true)
	isOver.Store(true)
	writers.Wait()

	written, err := observer.Get(ctx, prefix, clientv3.WithPrefix())
	check(err)
	for _, kv := range written.Kvs {
		expect(kv.Version == 1, "%s was written %d times", kv.Key, kv.Version)
	}
	fmt.Println("ok forwarded writes are applied once while the leader restarts and deadlines pass")
}

func endings(observer *clientv3.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*timeout)
	defer cancel()
	for _, name := range []string{"a", "b"} {
		_, err := observer.Put(ctx, largePrefix+name, strings.Repeat("x", 1_400_000))
		check(err)
	}

	oversizedResponse(ctx, observer)
	stalledWrites(ctx, observer)
	forwardedWrites(ctx, observer)
}

// A dqlite member with its callers. It serves the methods of ../libsql/caller-process.ts that a measurement needs.
// Each request is a line of JSON on standard input, and each response is a numbered line on standard output.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/canonical/go-dqlite/app"
	"github.com/canonical/go-dqlite/client"
	"github.com/canonical/go-dqlite/driver"
)

// The only argument. The SQL comes from the benchmark, so that it is the same as Synod's.
type settings struct {
	Directory string
	Address   string
	// The members that are already running. The first member has none, and creates the tables.
	Seeds        []string
	Schema       string
	AccountCount int
	EventBody    string
	SQL          struct{ Read, Insert, SetBalance, AddDeposit, Totals string }
}

type load struct {
	Workload string
	Callers  int
	Seconds  float64
}

type member struct {
	settings
	node *app.App
	// dqlite rejects a write while another is in progress, so the writers of a process queue for one connection.
	writer, readers *sql.DB
	// `read` runs on the readers' connections, and the others on the writer's.
	read, readForUpdate, insert, setBalance, addDeposit *sql.Stmt
}

const sqliteBusy = 5

func main() {
	var given settings
	exitOn(json.Unmarshal([]byte(os.Args[1]), &given))
	running := start(given)
	fmt.Println("ready")

	requests := json.NewDecoder(os.Stdin)
	for number := 1; ; number++ {
		var request struct {
			Method string
			Args   []load
		}
		err := requests.Decode(&request)
		if errors.Is(err, io.EOF) {
			return
		}
		exitOn(err)

		response := orExit(json.Marshal(running.serve(request.Method, request.Args)))
		fmt.Printf("%d: %s\n", number, response)
	}
}

func start(given settings) *member {
	m := &member{settings: given}
	m.node = orExit(app.New(given.Directory, app.WithAddress(given.Address), app.WithCluster(given.Seeds)))
	exitOn(m.node.Ready(context.Background()))

	m.writer = m.openPool(1)
	m.readers = m.openPool(64)
	if len(given.Seeds) == 0 {
		orExit(m.writer.Exec(given.Schema))
	}

	m.read = orExit(m.readers.Prepare(given.SQL.Read))
	m.readForUpdate = orExit(m.writer.Prepare(given.SQL.Read))
	m.insert = orExit(m.writer.Prepare(given.SQL.Insert))
	m.setBalance = orExit(m.writer.Prepare(given.SQL.SetBalance))
	m.addDeposit = orExit(m.writer.Prepare(given.SQL.AddDeposit))
	return m
}

func (m *member) openPool(size int) *sql.DB {
	pool := orExit(m.node.Open(context.Background(), "bench"))
	pool.SetMaxOpenConns(size)
	pool.SetMaxIdleConns(size)
	return pool
}

func (m *member) serve(method string, args []load) any {
	switch method {
	case "leads":
		return m.leads()
	case "catchUp":
		// Every statement runs on the leader, so there is nothing to wait for.
		return cpuMicroseconds()
	case "load":
		return m.timeCalls(args[0])
	case "totals":
		var events, deposits, balance, raised int
		exitOn(m.readers.QueryRow(m.SQL.Totals).Scan(&events, &deposits, &balance, &raised))
		return map[string]int{"events": events, "deposits": deposits, "balance": balance, "raised": raised}
	}
	panic("there is no method " + method)
}

// Also checks that all three members vote. With fewer, a commit would be less durable than Synod's.
func (m *member) leads() bool {
	leader := orExit(m.node.Leader(context.Background()))
	defer leader.Close()

	members := orExit(leader.Cluster(context.Background()))
	voters := slices.DeleteFunc(members, func(info client.NodeInfo) bool { return info.Role != client.Voter })
	if len(voters) != 3 {
		log.Fatalf("the cluster has %d voters instead of 3", len(voters))
	}

	return orExit(leader.Leader(context.Background())).Address == m.Address
}

// Each caller makes its next call when the last one has returned.
func (m *member) timeCalls(given load) map[string]float64 {
	workloads := map[string]func() error{"bare-read": m.readAccount, "bare-insert": m.addEvent, "bare-deposit": m.deposit}
	call := workloads[given.Workload]

	byCaller := make([][]time.Duration, given.Callers)
	began := time.Now()
	var callers sync.WaitGroup
	for caller := range byCaller {
		callers.Go(func() {
			for before := began; before.Sub(began).Seconds() < given.Seconds; before = time.Now() {
				exitOn(retryWhileBusy(call))
				byCaller[caller] = append(byCaller[caller], time.Since(before))
			}
		})
	}
	callers.Wait()
	took := time.Since(began)

	latencies := slices.Concat(byCaller...)
	slices.Sort(latencies)
	calls := float64(len(latencies))
	median := latencies[len(latencies)/2]
	return map[string]float64{"calls": calls, "perSecond": calls / took.Seconds(), "latency": 1000 * median.Seconds()}
}

// A write is rejected while another process is writing.
func retryWhileBusy(call func() error) error {
	for {
		err := call()

		// The low byte of an extended result code is the primary code.
		var failure driver.Error
		if !errors.As(err, &failure) || failure.Code&0xff != sqliteBusy {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}

func (m *member) readAccount() error {
	var balance int
	return m.read.QueryRow(m.randomAccount()).Scan(&balance)
}

func (m *member) addEvent() error {
	_, err := m.insert.Exec(m.EventBody)
	return err
}

func (m *member) deposit() error {
	transaction := orExit(m.writer.Begin())

	if err := m.depositIn(transaction); err != nil {
		exitOn(transaction.Rollback())
		return err
	}
	return transaction.Commit()
}

func (m *member) depositIn(transaction *sql.Tx) error {
	account := m.randomAccount()

	var balance int
	if err := transaction.Stmt(m.readForUpdate).QueryRow(account).Scan(&balance); err != nil {
		return err
	}
	if _, err := transaction.Stmt(m.setBalance).Exec(balance+1, account); err != nil {
		return err
	}
	_, err := transaction.Stmt(m.addDeposit).Exec(account, balance+1)
	return err
}

func (m *member) randomAccount() int {
	return 1 + rand.IntN(m.AccountCount)
}

func cpuMicroseconds() int64 {
	var usage syscall.Rusage
	exitOn(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return (usage.Utime.Nano() + usage.Stime.Nano()) / 1000
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func orExit[Result any](result Result, err error) Result {
	exitOn(err)
	return result
}

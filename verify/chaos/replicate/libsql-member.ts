import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { choose, seeded } from 'synod/internal/core'
import { callOnce, createSchema, mixes, readFinalState, type Caller } from '../../campaigns/replicate/index.ts'
import { createClient } from 'synod/libsql'
import { isWorking, listWanted, report, reportStop, setup } from './parent.ts'

// One member of the applications `transactions` and `hot-row`, forked by cluster.ts. It runs the workload of
// the campaign `libsql`, and reports each call to its parent.

const { application, options, prefix, seed } = setup
const { engine } = options
assert(engine !== 'pbft', 'transactions do not run on a Byzantine engine')

/** The short time limit of `transactions` lets the leader take the lock from a frozen member, which then continues. */
const { callers, mix, timeLimit, pauseMax } =
  application === 'hot-row'
    ? { callers: 16, mix: mixes['hot row'], timeLimit: 5000, pauseMax: 0 }
    : { callers: 4, mix: mixes.all, timeLimit: 300, pauseMax: 3 }
const readsLocally = options.node === 'c'

const client = createClient({
  ...options,
  engine,
  reads: readsLocally ? 'local' : 'linearizable',
  transactionTimeLimit: timeLimit,
  setup: async (own) => own.batch([...createSchema], 'write'),
})
const member = await client.member
reportStop(member.closed)
report({ type: 'ready' })

function callerOf(number: number): Caller {
  const rng = seeded(seed * callers + number)
  return {
    client,
    name: prefix,
    readsLocally,
    timeLimit,
    pauseMax,
    choose: (alternatives) => choose(rng, alternatives),
    sleep: async (milliseconds) => sleep(milliseconds),
    // All processes of a machine share its monotonic clock.
    now: () => Number(process.hrtime.bigint() / 1000n),
    record: (call) => report({ type: 'call', call, leader: member.leads ? options.node : undefined }),
  }
}

async function work(number: number): Promise<void> {
  const caller = callerOf(number)
  for (let i = 0; isWorking(); i++) {
    await callOnce(caller, `${prefix}.${number}.${i}`, mix)
    await sleep(caller.choose(5))
  }
}

await Promise.all(Array.from({ length: callers }, async (_, number) => work(number)))
report({ type: 'idle' })

await listWanted
report({ type: 'state', state: await readFinalState(client) })

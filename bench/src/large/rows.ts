import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Worker } from 'node:worker_threads'
import type { GrpcChannel } from 'synod/internal/grpc'
import { paths, putRequest, rangeRequest, txnRequest } from '../etcd-api.ts'
import { cpuUs } from '../machine.ts'
import { Message, MessageWriter } from '../protobuf.ts'
import { p99Of } from '../watches/plan.ts'

/** A filled cluster under test. */
export interface Subject {
  /** A connection to the leader. */
  readonly channel: GrpcChannel
  /** Runs `steady-puts.ts` against the leader. */
  readonly puts: Worker
  readonly pids: readonly number[]
  /** The duration of a row that measures latency. */
  readonly ms: number
}

/** A figure in milliseconds. */
export interface Row {
  readonly name: string
  readonly about: string
  /** The highest acceptable ratio to etcd, if there is one. */
  readonly target?: number
  /** Whether the row does without the keys of `fillRequests`. */
  readonly hasOwnKeys?: boolean
  measure(subject: Subject): Promise<number>
}

const keyCount = 200_000
const valueBytes = 128
const keysPerTxn = 100
const pauseMs = 250

const text = (length: number): string => randomBytes(length).toString('base64').slice(0, length)

/** Transactions that create the keys, in an order unrelated to the keys' own. */
export function fillRequests(): Uint8Array[] {
  const put = (number: number): { put: { key: string; value: string } } => {
    const scattered = (Math.imul(number, 0x9e37_79b1) >>> 0).toString(16).padStart(8, '0')
    return { put: { key: `many/${scattered}`, value: text(valueBytes) } }
  }
  return Array.from({ length: keyCount / keysPerTxn }, (_, txn) =>
    txnRequest({ success: Array.from({ length: keysPerTxn }, (__, i) => put(txn * keysPerTxn + i)) }),
  )
}

/** Runs `count` calls, four at a time. */
export async function repeat(count: number, call: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0
  const caller = async (): Promise<void> => {
    while (next < count) await call(next++)
  }
  await Promise.all(Array.from({ length: 4 }, caller))
}

/** Throws if the response is too short to contain the requested data. */
async function read(channel: GrpcChannel, path: string, request: Uint8Array, leastBytes: number): Promise<void> {
  const { length } = await channel.unary(path, request)
  if (length < leastBytes) throw new Error(`${path} returned ${length} bytes: expected at least ${leastBytes}`)
}

/** Calls `call` repeatedly until `work` is done. */
async function during<Result>(work: Promise<Result>, call: () => Promise<unknown>): Promise<Result> {
  const state = { isDone: false }
  const result = work.finally(() => (state.isDone = true))
  while (!state.isDone) await call()
  return result
}

/** Measures the p99 latency of steady puts while another client repeats this large request. */
function putsBeside(path: string, request: Uint8Array, leastBytes = keyCount * valueBytes): Row['measure'] {
  return async ({ channel, puts, ms }) => {
    puts.postMessage(ms, [])
    const [latencies] = await during(once(puts, 'message'), async () => {
      await read(channel, path, request, leastBytes)
      await sleep(pauseMs)
    })
    return p99Of(latencies)
  }
}

/** The longest time from a put to its event, while ten callers read 5 MB each on the watch's connection. */
async function watchDelay({ channel, ms }: Subject): Promise<number> {
  const keys = 1000
  const bytes = 5000
  await repeat(keys, async (number) => channel.unary(paths.put, putRequest(`wide/${number}`, text(bytes))))

  // Watch one key. The response's events are its field 11, and arrive in the order of the puts.
  const created = Promise.withResolvers<void>()
  const sentAt: number[] = []
  const delays: number[] = []
  const watch = channel.stream('/etcdserverpb.Watch/Watch', {
    message: (message) => {
      created.resolve()
      for (const _ of new Message(message).messages(11)) delays.push(performance.now() - (sentAt[delays.length] ?? 0))
    },
    ended: (error) => created.reject(error),
  })
  watch.send(new MessageWriter().message(1, new MessageWriter().bytes(1, 'watched').done()).done())
  await created.promise

  const end = sleep(ms)
  const wide = rangeRequest({ key: 'wide/', prefix: true })
  await Promise.all([
    ...Array.from({ length: 10 }, async () => during(end, async () => read(channel, paths.range, wide, keys * bytes))),
    during(end, async () => {
      sentAt.push(performance.now())
      await Promise.all([channel.unary(paths.put, putRequest('watched', 'x')), sleep(10)])
    }),
  ])

  const deadline = performance.now() + 30_000
  while (delays.length < sentAt.length) {
    if (performance.now() > deadline) throw new Error(`${sentAt.length} puts caused only ${delays.length} events`)
    await sleep(10)
  }

  watch.cancel()
  return Math.max(...delays)
}

/** The CPU time of all members for one operation. `run` is called once to warm up. */
async function cpuOf({ pids }: Subject, count: number, run: (count: number) => Promise<void>): Promise<number> {
  const used = (): number => pids.reduce((sum, pid) => sum + cpuUs(pid), 0)
  await run(count / 2)

  const before = used()
  await run(count)
  return (used() - before) / 1000 / count
}

async function backup(channel: GrpcChannel): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = channel.stream('/etcdserverpb.Maintenance/Snapshot', {
      message: () => {},
      ended: (error) => (error === undefined ? resolve() : reject(error)),
    })
    stream.send(new Uint8Array())
    stream.end()
  })
}

/** All keys. Fields 5 and 6 of the request are its sort order and target, and 10 is its lowest mod revision. */
const many = (): MessageWriter => new MessageWriter().bytes(1, 'many/').bytes(2, 'many0')
/** "The mod revision of every key is greater than 0." */
const allExist = new MessageWriter().int(1, 1).int(2, 2).bytes(3, 'many/').oneofInt(6, 0).bytes(64, 'many0').done()

export const rows: readonly Row[] = [
  {
    name: 'backup',
    about: 'CPU for a backup',
    target: 1,
    measure: async (subject) =>
      cpuOf(subject, 2, async (count) => {
        for (let i = 0; i < count; i++) await backup(subject.channel)
      }),
  },
  {
    name: 'sorted',
    about: 'Put p99 during a read sorted by revision',
    target: 0.5,
    measure: putsBeside(paths.range, many().int(5, 2).int(6, 3).done()),
  },
  {
    name: 'by-value',
    about: 'Put p99 during a read sorted by value',
    target: 0.5,
    measure: putsBeside(paths.range, many().int(5, 1).int(6, 4).done()),
  },
  {
    name: 'filtered',
    about: 'Put p99 during a filtered read',
    target: 0.5,
    measure: putsBeside(paths.range, many().int(10, 2).done()),
  },
  {
    name: 'txn',
    about: 'Put p99 during a read in a transaction',
    target: 0.5,
    measure: putsBeside(paths.txn, txnRequest({ success: [{ range: { key: 'many/', prefix: true } }] })),
  },
  {
    name: 'compare',
    about: 'Put p99 during a write that compares all keys',
    measure: putsBeside(
      paths.txn,
      Buffer.concat([
        new MessageWriter().message(1, allExist).done(),
        txnRequest({ success: [{ put: { key: 'guarded', value: 'x' } }] }),
      ]),
      0,
    ),
  },
  { name: 'watch', about: 'Worst watch delay during ten 5 MB reads', target: 1, hasOwnKeys: true, measure: watchDelay },
]

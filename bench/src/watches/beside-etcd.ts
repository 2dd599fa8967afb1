import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type LoadedCluster, measureAll, total } from '../loaded-cluster.ts'
import { cpuUs, residentBytes } from '../machine.ts'
import { median } from '../median.ts'
import type { WatchPlan, WatchResult, WatchRow } from './plan.ts'

/** What each row must reach: the least rate as a multiple of etcd's, or the most latency or memory as a share of it. */
type Bar = { readonly rate: number } | 'latency' | 'memory'

/** V8 compiles a server's code by how often it ran. */
const warmUpSeconds = 3

const events = { does: 'events', connections: 1, keys: 1, changed: 1, putsInFlight: 32 } as const

const bars: readonly { readonly row: WatchRow; readonly bar: Bar }[] = [
  // first, since servers keep the memory of watches that are over
  {
    row: { ...events, name: 'idle 10000 watchers', connections: 100, watchers: 10_000, keys: 10_000, rate: 1 },
    bar: 'memory',
  },
  { row: { ...events, name: 'events 100 watchers of a key', connections: 100, watchers: 100 }, bar: { rate: 3 } },
  { row: { ...events, name: 'events 1000 watchers, 10 streams', connections: 10, watchers: 1000 }, bar: { rate: 3 } },
  {
    row: {
      does: 'events',
      name: 'events 10000 watchers, 1 % change',
      connections: 100,
      watchers: 10_000,
      keys: 10_000,
      changed: 100,
      // one for each key that changes
      putsInFlight: 100,
    },
    bar: { rate: 3 },
  },
  { row: { does: 'keep-alives', name: 'keep-alives c64 m1', connections: 64, leases: 1 }, bar: { rate: 2 } },
  { row: { does: 'keep-alives', name: 'keep-alives c64 m10', connections: 64, leases: 10 }, bar: { rate: 2 } },
  { row: { ...events, name: 'events of 1000 puts a second', watchers: 1, rate: 1000 }, bar: 'latency' },
  { row: { does: 'expiry', name: 'puts while 20000 leases end', leases: 20_000 }, bar: 'latency' },
]

export const watchRows: readonly WatchRow[] = bars.map(({ row }) => row)

/** Processor time is of all members, in microseconds for each event or renewal. */
interface Watched {
  readonly perSecond: number
  readonly p99Ms: number
  readonly cpu: number
  readonly clientCpu: number
  /** By how much the watches made the leader's memory grow. */
  readonly mebibytes: number
}

/** Measures the rows in turns, and says which bars are met. */
export async function besideEtcd(
  clusters: readonly LoadedCluster[],
  rows: readonly WatchRow[],
  rounds: number,
  seconds: number,
): Promise<string> {
  const results = await measureAll(clusters, rows, rounds, async (cluster, row) => watched(cluster, row, seconds), told)
  const lines = bars
    .filter(({ row }) => rows.includes(row))
    .map(({ row: { name }, bar }) => {
      const [theirs, ours] = ['etcd', 'synod'].map((server) => medianOf(results.get(`${server} ${name}`)))
      const compared = theirs && ours ? judged(bar, theirs, ours) : ['', '', '']
      return `| ${[name, theirs && told(theirs), ours && told(ours), ...compared].join(' | ')} |`
    })
  const head = '/s, p99 ms, CPU µs each, growth of the leader'
  return [`| load | etcd: ${head} | Synod | ratio | CPU | bar |`, '|---|---|---|---|---|---|', ...lines].join('\n')
}

async function watched(cluster: LoadedCluster, row: WatchRow, seconds: number): Promise<Watched> {
  const leader = await cluster.leader()
  const cpu = (): number => total(cluster.members.map(({ pid }) => cpuUs(pid)))
  const memoryBefore = residentBytes(leader.pid)
  const plan: WatchPlan = {
    row,
    port: leader.place.clientPort,
    seconds,
    warmUpSeconds: row.name.startsWith('idle') || row.does === 'expiry' ? 0 : warmUpSeconds,
  }
  const clients = fork(join(import.meta.dirname, 'clients.ts'), [JSON.stringify(plan)], {
    execArgv: ['-C', '@synod/source'],
  })
  const failed = once(clients, 'exit').then(([code]) => {
    throw new Error(`${cluster.name} ${row.name}: the clients ended with exit code ${code}`)
  })
  await Promise.race([once(clients, 'message'), failed])
  await sleep(500)
  const mebibytes = (residentBytes(leader.pid) - memoryBefore) / 2 ** 20
  clients.send('go')
  await Promise.race([once(clients, 'message'), failed])
  const cpuBefore = cpu()
  clients.send('go')
  const [result] = (await Promise.race([once(clients, 'message'), failed])) as [WatchResult]
  const used = cpu() - cpuBefore
  // The clients end after their result, which is no failure.
  failed.catch(() => {})
  const { count } = result
  return {
    perSecond: count / result.seconds,
    p99Ms: result.p99Ms,
    cpu: used / count,
    clientCpu: result.cpuUs / count,
    mebibytes,
  }
}

function medianOf(rounds: readonly Watched[] | undefined): Watched | undefined {
  if (rounds === undefined) return undefined
  const of = (field: keyof Watched): number => median(rounds.map((one) => one[field]))
  const [perSecond, p99Ms, cpu] = [of('perSecond'), of('p99Ms'), of('cpu')]
  return { perSecond, p99Ms, cpu, clientCpu: of('clientCpu'), mebibytes: of('mebibytes') }
}

function told({ perSecond, p99Ms, cpu, clientCpu, mebibytes }: Watched): string {
  const rate = Math.round(perSecond).toLocaleString('en').replaceAll(',', ' ')
  return `${rate}, ${p99Ms.toFixed(1)}, ${cpu.toFixed(1)} (clients ${clientCpu.toFixed(1)}), ${mebibytes.toFixed(0)} MiB`
}

/** The ratio of what the bar is about, the ratio of processor time, and whether the bar is met. */
function judged(bar: Bar, theirs: Watched, ours: Watched): string[] {
  const cpu = `${(theirs.cpu / ours.cpu).toFixed(1)}x less`
  const verdict = (text: string, isMet: boolean): string => `${text}: ${isMet ? 'met' : '**missed**'}`
  if (typeof bar === 'object') {
    const ratio = ours.perSecond / theirs.perSecond
    return [`${ratio.toFixed(2)}x`, cpu, verdict(`/s ≥ ${bar.rate}x`, ratio >= bar.rate)]
  }
  const field = bar === 'latency' ? 'p99Ms' : 'mebibytes'
  const ratio = `${(ours[field] / theirs[field]).toFixed(2)}x`
  return [ratio, cpu, verdict(bar === 'latency' ? 'p99 not worse' : 'no more memory', ours[field] <= theirs[field])]
}

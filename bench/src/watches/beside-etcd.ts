import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { type LoadedCluster, measureAll, total } from '../loaded-cluster.ts'
import { cpuUs, residentBytes } from '../machine.ts'
import { median } from '../median.ts'
import type { WatchPlan, WatchResult, WatchRow } from './plan.ts'

/** A row's target: a minimum rate as a multiple of etcd's, or no more latency or memory than etcd. */
type Target = { readonly rate: number } | 'latency' | 'memory'

/** Gives V8 time to optimize the server's code. */
const warmUpSeconds = 3

const events = { type: 'events', connections: 1, keys: 1, changed: 1, putsInFlight: 32 } as const

const targets: readonly { readonly row: WatchRow; readonly target: Target }[] = [
  // This row is first, because servers do not release the memory of canceled watches.
  {
    row: { ...events, name: 'idle 10000 watchers', connections: 100, watchers: 10_000, keys: 10_000, rate: 1 },
    target: 'memory',
  },
  { row: { ...events, name: 'events 100 watchers of a key', connections: 100, watchers: 100 }, target: { rate: 3 } },
  {
    row: { ...events, name: 'events 1000 watchers, 10 streams', connections: 10, watchers: 1000 },
    target: { rate: 3 },
  },
  {
    row: {
      type: 'events',
      name: 'events 10000 watchers, 1 % change',
      connections: 100,
      watchers: 10_000,
      keys: 10_000,
      changed: 100,
      // One for each key that changes.
      putsInFlight: 100,
    },
    target: { rate: 3 },
  },
  { row: { type: 'keep-alives', name: 'keep-alives c64 m1', connections: 64, leases: 1 }, target: { rate: 2 } },
  { row: { type: 'keep-alives', name: 'keep-alives c64 m10', connections: 64, leases: 10 }, target: { rate: 2 } },
  { row: { ...events, name: 'events of 1000 puts per second', watchers: 1, rate: 1000 }, target: 'latency' },
  { row: { type: 'expiry', name: 'puts while 20000 leases expire', leases: 20_000 }, target: 'latency' },
]

export const watchRows: readonly WatchRow[] = targets.map(({ row }) => row)

/** CPU time is the total of all members, in microseconds per event or renewal. */
interface Watched {
  readonly perSecond: number
  readonly p99Ms: number
  readonly cpu: number
  readonly clientCpu: number
  /** The growth of the leader's memory due to the watches. */
  readonly mebibytes: number
}

/** Measures the rows on each cluster in turn, and returns a table that shows which targets are met. */
export async function besideEtcd(
  clusters: readonly LoadedCluster[],
  rows: readonly WatchRow[],
  rounds: number,
  seconds: number,
): Promise<string> {
  const results = await measureAll(
    clusters,
    rows,
    rounds,
    async (cluster, row) => measureRow(cluster, row, seconds),
    format,
  )
  const lines = targets
    .filter(({ row }) => rows.includes(row))
    .map(({ row: { name }, target }) => {
      const [theirs, ours] = ['etcd', 'synod'].map((server) => medianOf(results.get(`${server} ${name}`)))
      const compared = theirs && ours ? formatVerdict(target, theirs, ours) : ['', '', '']
      return `| ${[name, theirs && format(theirs), ours && format(ours), ...compared].join(' | ')} |`
    })
  const head = '/s, p99 ms, CPU µs each, leader memory growth'
  return [`| load | etcd: ${head} | Synod | ratio | CPU | target |`, '|---|---|---|---|---|---|', ...lines].join('\n')
}

async function measureRow(cluster: LoadedCluster, row: WatchRow, seconds: number): Promise<Watched> {
  const leader = await cluster.leader()
  const cpu = (): number => total(cluster.members.map(({ pid }) => cpuUs(pid)))
  const memoryBefore = residentBytes(leader.pid)
  const plan: WatchPlan = {
    row,
    port: leader.place.clientPort,
    seconds,
    warmUpSeconds: row.name.startsWith('idle') || row.type === 'expiry' ? 0 : warmUpSeconds,
  }
  const clients = Subprocess.fork(
    join(import.meta.dirname, 'clients.ts'),
    [JSON.stringify(plan)],
    ['-C', '@synod/source'],
  )

  // The clients report after each phase, and wait for `go`. First they open their watches.
  await clients.nextMessage()
  await sleep(500)
  const mebibytes = (residentBytes(leader.pid) - memoryBefore) / 2 ** 20

  // They warm up.
  await clients.ask('go')

  // The measured run.
  const cpuBefore = cpu()
  const result = await clients.ask<WatchResult>('go')
  const used = cpu() - cpuBefore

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

  const medianOfField = (field: keyof Watched): number => median(rounds.map((round) => round[field]))
  return {
    perSecond: medianOfField('perSecond'),
    p99Ms: medianOfField('p99Ms'),
    cpu: medianOfField('cpu'),
    clientCpu: medianOfField('clientCpu'),
    mebibytes: medianOfField('mebibytes'),
  }
}

function format({ perSecond, p99Ms, cpu, clientCpu, mebibytes }: Watched): string {
  const rate = Math.round(perSecond).toLocaleString('en').replaceAll(',', ' ')
  return `${rate}, ${p99Ms.toFixed(1)}, ${cpu.toFixed(1)} (clients ${clientCpu.toFixed(1)}), ${mebibytes.toFixed(0)} MiB`
}

/** Returns the ratio of the targeted figure, the ratio of CPU time, and whether the target is met. */
function formatVerdict(target: Target, theirs: Watched, ours: Watched): string[] {
  const cpu = `${(theirs.cpu / ours.cpu).toFixed(1)}x less`
  const verdict = (text: string, isMet: boolean): string => `${text}: ${isMet ? 'met' : '**missed**'}`
  if (typeof target === 'object') {
    const ratio = ours.perSecond / theirs.perSecond
    return [`${ratio.toFixed(2)}x`, cpu, verdict(`/s ≥ ${target.rate}x`, ratio >= target.rate)]
  }

  const field = target === 'latency' ? 'p99Ms' : 'mebibytes'
  const ratio = `${(ours[field] / theirs[field]).toFixed(2)}x`
  return [ratio, cpu, verdict(target === 'latency' ? 'p99 not worse' : 'no more memory', ours[field] <= theirs[field])]
}

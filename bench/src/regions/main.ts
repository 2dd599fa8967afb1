import { table } from '../engines/tables.ts'
import { etcdNames, findEtcd } from '../etcd-binaries.ts'
import { median } from '../median.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import type { Conditions, Contender } from './cluster.ts'
import { simulatedReplicate, simulatedServer } from './simulated.ts'
import { workloads, type Figure, type Workload } from './workloads.ts'

const simulated: Readonly<Record<string, Contender>> = {
  Raft: simulatedServer('raft'),
  'Multi-Paxos': simulatedServer('multi-paxos'),
  replicate: simulatedReplicate('raft'),
  leader: simulatedReplicate('raft', 'leader'),
  PBFT: simulatedReplicate('pbft'),
}

const usage = `Latency, failover and use of the link between distant members, relative to the physical limits.

  npm run bench -- regions [options]

By default it runs in simulated time, with syncs of 2 ms. With --etcd, real processes of etcd and Synod run behind
delaying proxies. Their syncs are real and not delayed, and the minimum counts them as 0 ms.
The column \`leader\` is \`replicate\` with \`execution: 'leader'\`.

  --etcd PATH        the etcd to compare with, or ${etcdNames.join(' or ')}
  --only NAMES       some of ${Object.keys(workloads).join(',')} (default: all)
  --columns NAMES    in simulated time, some of ${Object.keys(simulated).join(',')} (default: all)
  --rounds N         number of new clusters per figure (default 1)
  --round-trip MS    between any two members (default 60)
  --megabits N       per second in each direction, except for the snapshot (default 100)
`

interface Options {
  readonly etcd: string | undefined
  readonly only: readonly [string, Workload][]
  readonly columns: readonly [string, Contender][]
  readonly rounds: number
  readonly conditions: Conditions
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench regions', usage, read, run }, args)
}

function selected<Value>(option: string, text: string | undefined, all: Record<string, Value>): [string, Value][] {
  const names = text?.split(',') ?? Object.keys(all)
  const unknown = names.find((name) => !Object.hasOwn(all, name))
  if (unknown !== undefined)
    throw new WrongOption(`${option} names ${unknown}: expected one of ${Object.keys(all).join(', ')}`)
  return Object.entries(all).filter(([name]) => names.includes(name))
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    etcd: { type: 'string' },
    only: { type: 'string' },
    columns: { type: 'string' },
    rounds: { type: 'string', default: '1' },
    'round-trip': { type: 'string', default: '60' },
    megabits: { type: 'string', default: '100' },
  })
  const isReal = values.etcd !== undefined
  if (isReal && values.columns !== undefined) throw new WrongOption('--columns cannot be used with --etcd')

  return {
    only: selected('--only', values.only, workloads),
    columns: selected('--columns', values.columns, simulated),
    rounds: positiveInteger('--rounds', values.rounds),
    conditions: {
      roundTrip: positive('--round-trip', values['round-trip']),
      megabits: positive('--megabits', values.megabits),
      syncTime: isReal ? 0 : 2,
    },
    etcd: isReal ? findEtcd(values.etcd).path : undefined,
  }
}

async function run({ etcd, only, rounds, ...options }: Options): Promise<number> {
  // Loading that module bundles the server, which a simulation does not need.
  const columns =
    etcd === undefined ? options.columns : Object.entries((await import('./processes.ts')).realServers(etcd))

  const figures: (Figure & { readonly column: string })[] = []
  for (const [name, workload] of only) {
    const conditions = { ...options.conditions, ...workload.overrides }
    for (let round = 1; round <= rounds; round++) {
      for (const [column, contender] of round % 2 === 1 ? columns : columns.toReversed()) {
        console.error(`${name}: ${column}, round ${round}`)
        await contender(conditions, round, async (cluster) => {
          for (const figure of await workload.run(cluster, conditions)) figures.push({ ...figure, column })
        })
      }
    }
  }

  // The table has one row for each name of a figure, with the median of its rounds in each column.
  const names = columns.map(([name]) => name)
  const rows = Array.from(
    new Map(figures.map((figure) => [figure.name, figure])).values(),
    ({ name, unit, target }) => {
      const valueOf = (column: string): number =>
        median(figures.filter((figure) => figure.name === name && figure.column === column).map(({ value }) => value))
      const values = [...names.map(valueOf), ...(etcd === undefined ? [target] : [])]
      return [name, ...values.map((value) => (unit === 'share' ? `${(100 * value).toFixed(0)} %` : value.toFixed(2)))]
    },
  )

  const { roundTrip, megabits, syncTime } = options.conditions
  const kind = etcd === undefined ? `Simulated time, syncs of ${syncTime} ms` : 'Real processes, undelayed syncs'
  console.log(`${kind}, round trips of ${roundTrip} ms, ${megabits} Mbit/s. Times are multiples of the minimum.\n`)
  console.log(table(['', ...names, ...(etcd === undefined ? ['Target'] : [])], rows))
  return 0
}

import { median } from '../median.ts'
import { withEngine } from '../cluster.ts'
import {
  columns,
  LoadedCluster,
  measureAll,
  medians,
  percent,
  total,
  type Measured,
  type Results,
} from '../loaded-cluster.ts'
import { getRow, putRow } from '../rows.ts'
import { crashLeader, missPuts, type Crash } from './crashes.ts'
import { engineNames } from './measured-world.ts'
import { quantile, table } from './tables.ts'

/** Settings for measurements with real processes. */
export interface Settings {
  /** The folder for data and logs. */
  readonly folder: string
  /** Only load rows whose name contains this text are measured. */
  readonly rows: string
  readonly rounds: number
  /** Minimum duration of each row. */
  readonly seconds: number
  readonly crashes: number
  /** The number of puts that a follower misses. */
  readonly puts: number
}

const allRows = [
  putRow(1, 1),
  putRow(64, 1),
  putRow(100, 10),
  getRow('linearizable', 1, 1),
  getRow('linearizable', 64, 1),
]

/** Measurements with real processes, by name. Each alternates between the two engines, and returns a table. */
export const processes: Readonly<Record<string, (settings: Settings) => Promise<string>>> = {
  load: async ({ folder, rounds, seconds, rows: part }) => {
    const rows = allRows.filter(({ name }) => name.includes(part))
    const results = await measureAll(
      clusters(folder),
      rows,
      rounds,
      async (cluster, row) => cluster.measure(row, seconds),
      columns,
    )
    const head = '/s, p50 / p99 ms, CPU µs per request (leader + followers)'
    return table(
      [
        'load',
        `Raft: ${head}`,
        `Multi-Paxos: ${head}`,
        'ratio /s (each round)',
        'ratio of CPU (each round)',
        'other processes',
      ],
      rows.map(({ name }) => loadColumns(name, results)),
    )
  },
  crashes: async ({ folder, crashes }) => {
    const all = await measureInTurn(folder, 'crashes', [], crashes, crashLeader)
    return table(
      ['engine', 'crashes', 'without service: median, p99, worst', 'restarted member serves after', 'caught up after'],
      [...all].map(([name, crashed]) =>
        [name, `${crashed.length}`, withoutService(crashed)].concat(restarted(crashed)),
      ),
    )
  },
  restarts: async ({ folder, rounds, puts }) => {
    const lines: string[][] = []
    for (const [by, flags] of [
      ['from the log', []],
      ['from a snapshot', ['--snapshot-count', '100']],
    ] as const) {
      const title = `restarts ${by}`
      const all = await measureInTurn(folder, title, flags, rounds, async (cluster) => missPuts(cluster, puts))
      for (const [name, recovered] of all) lines.push([`${puts} puts, ${by}`, name, ...restarted(recovered)])
    }
    return table(['a follower has missed', 'engine', 'serves after: median, worst', 'caught up after'], lines)
  },
}

function clusters(folder: string): LoadedCluster[] {
  return engineNames.map((name) => new LoadedCluster(name, withEngine(name), folder))
}

/** Measures one cluster of each engine in turn, in alternating order. */
async function measureInTurn<T>(
  folder: string,
  title: string,
  flags: readonly string[],
  times: number,
  measure: (cluster: LoadedCluster) => Promise<T>,
): Promise<Map<string, T[]>> {
  const all = clusters(folder)
  const results = new Map<string, T[]>(all.map(({ name }) => [name, []]))

  for (const cluster of all) await cluster.start(title, flags)
  for (let time = 0; time < times; time++) {
    for (const cluster of time % 2 === 0 ? all : all.toReversed()) {
      const measured = await measure(cluster)
      results.get(cluster.name)?.push(measured)
      console.error(`${title} ${time + 1}: ${cluster.name} ${JSON.stringify(measured)}`)
    }
  }

  for (const cluster of all) await cluster.stop()
  return results
}

function withoutService(all: readonly Crash[]): string {
  const times = all.map(({ downtime }) => downtime)
  return `${[0.5, 0.99, 1].map((q) => quantile(times, q).toFixed(0)).join(', ')} ms`
}

function restarted(all: readonly Omit<Crash, 'downtime'>[]): string[] {
  return (['serves', 'caughtUp'] as const).map((field) => {
    const times = all.map((measured) => measured[field])
    return `${[0.5, 1].map((q) => quantile(times, q).toFixed(0)).join(', ')} ms`
  })
}

function loadColumns(name: string, results: Results): string[] {
  const [raft, paxos] = engineNames.map((engine) => results.get(`${engine} ${name}`) ?? [])
  const formatRatios = (figure: (measured: Measured) => number): string => {
    const ratios = (paxos ?? []).map((measured, round) => figure(measured) / figure(raft?.[round] ?? measured))
    return `${median(ratios).toFixed(2)} (${ratios.map((ratio) => ratio.toFixed(2)).join(', ')})`
  }
  const otherCpuShare = [raft, paxos].map((rounds) => percent(medians(rounds)?.otherCpuShare ?? Number.NaN)).join(', ')

  return [
    name,
    columns(medians(raft)),
    columns(medians(paxos)),
    formatRatios(({ perSecond }) => perSecond),
    formatRatios(({ cpu }) => total(cpu)),
    otherCpuShare,
  ]
}

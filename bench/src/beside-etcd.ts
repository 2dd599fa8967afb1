import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { targetFor, formatVerdict, syncP50UsMax } from './targets.ts'
import { etcd, synod } from './cluster.ts'
import { etcdNames, findEtcd } from './etcd-binaries.ts'
import {
  columns,
  LoadedCluster,
  type Measured,
  measureAll,
  medians,
  percent,
  type Results,
  total,
} from './loaded-cluster.ts'
import { conditions, firstLine, syncP50Us } from './machine.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from './options.ts'
import { besideEtcd, watchRows } from './watches/beside-etcd.ts'
import { idleWatchers } from './watches/idle-watchers.ts'
import { distinctRow, equalLoadRow, getRow, putRow, type Row } from './rows.ts'
import { scratchFolder } from './scratch-folder.ts'

const usage = `Compares Synod with etcd, and checks the targets. Two clusters run on this machine, and their leaders are loaded in turn.

  npm run bench -- etcd [options]

  --etcd PATH      the etcd to compare with, or ${etcdNames.join(' or ')}: etcd 3.7 built with Go, or Debian's package
                   (default: built)
  --rounds N       number of rounds, each on fresh clusters and in alternating order (default 5)
  --seconds N      minimum duration of each row (default 4)
  --rows A,B       only rows whose name contains one of these strings, such as "put c64,get"
  --only SERVER    measure only synod or etcd
  --tls            use TLS for clients and between peers
  --watchers N     number of idle watches at the leader during puts and gets; not with --tls
`

/** A shape is the number of connections, and the number of calls in flight on each. */
const shapes = [
  [1, 1],
  [64, 1],
  [8, 32],
  [256, 1],
  [100, 10],
  [1000, 1],
] as const
const readShapes = [
  [1, 1],
  [64, 1],
  [100, 10],
] as const

const threeMembers: readonly Row[] = [
  ...shapes.map(([connections, streams]) => putRow(connections, streams)),
  ...readShapes.map(([connections, streams]) => getRow('linearizable', connections, streams)),
  ...readShapes.slice(1).map(([connections, streams]) => getRow('serializable', connections, streams)),
  ...[1000, 5000, 10_000].map((rate) => equalLoadRow(rate)),
  distinctRow(64, 1),
  distinctRow(8, 32),
]
const alone = (row: Row): Row => ({ ...row, name: row.name.replace('put', 'single') })
const singleMember: readonly Row[] = [alone(putRow(1, 1)), alone(putRow(64, 1)), alone(putRow(8, 32))]
const allRows = [...threeMembers, ...singleMember, ...watchRows]

interface Options {
  readonly etcd: string
  readonly from: string
  readonly rounds: number
  readonly seconds: number
  readonly rows: readonly string[]
  readonly only: string | undefined
  readonly tls: boolean
  readonly watchers: number | undefined
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench etcd', usage, read, run }, args)
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  const syncUs = syncP50Us(folder)
  const version = firstLine(options.etcd, ['--version'])
  const { rounds, seconds, from, tls } = options
  console.log(
    `${conditions(folder, syncUs)}; ${version} (${from})${tls ? '; TLS' : ''}; ${rounds} rounds of ${seconds} s per row\n`,
  )
  if (syncUs > syncP50UsMax)
    console.log(`A sync takes ${Math.round(syncUs)} µs here: the targets assume at most ${syncP50UsMax} µs.\n`)

  console.log(await measureRows(threeMembers, 3, options, folder))
  const single = await measureRows(singleMember, 1, options, folder)
  if (single !== '') console.log(`\nA single member:\n\n${single}`)
  const watches = await measureWatches(options, folder)
  if (watches !== '') console.log(`\nWatches and leases:\n\n${watches}`)

  return 0
}

function read(args: string[]): Options {
  const { only, tls, ...values } = readOptions(args, {
    etcd: { type: 'string' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '4' },
    rows: { type: 'string', default: '' },
    only: { type: 'string' },
    watchers: { type: 'string' },
    tls: { type: 'boolean', default: false },
  })

  const rounds = positiveInteger('--rounds', values.rounds)
  const seconds = positive('--seconds', values.seconds)
  const rows = values.rows.split(',')
  if (!allRows.some(({ name }) => isSelected(name, rows)))
    throw new WrongOption(`--rows is ${values.rows}: rows are ${allRows.map(({ name }) => name).join(', ')}`)
  if (!['synod', 'etcd', undefined].includes(only)) throw new WrongOption(`--only is ${only}: expected synod or etcd`)
  const watchers = values.watchers === undefined ? undefined : positiveInteger('--watchers', values.watchers)
  if (watchers !== undefined && tls) throw new WrongOption('--watchers cannot be combined with --tls')

  const { path, from } = findEtcd(values.etcd)
  return { etcd: path, from, rounds, seconds, rows, only, tls, watchers }
}

function isSelected(name: string, parts: readonly string[]): boolean {
  return parts.some((part) => name.includes(part))
}

async function measureRows(all: readonly Row[], size: number, options: Options, folder: string): Promise<string> {
  const rows = all.filter(({ name }) => isSelected(name, options.rows))
  if (rows.length === 0) return ''

  const { rounds, seconds, watchers } = options
  const measure = async (cluster: LoadedCluster, row: Row): Promise<Measured> => {
    if (watchers === undefined) return cluster.measure(row, seconds)
    using _ = await idleWatchers((await cluster.leader()).place.clientPort, watchers)
    return await cluster.measure(row, seconds)
  }

  return table(rows, await measureAll(clustersOf(size, options, folder), rows, rounds, measure, columns), size === 3)
}

async function measureWatches(options: Options, folder: string): Promise<string> {
  const rows = watchRows.filter(({ name }) => isSelected(name, options.rows))
  // The watch clients do not support TLS.
  if (rows.length === 0 || options.tls) return ''
  return besideEtcd(clustersOf(3, options, folder), rows, options.rounds, options.seconds)
}

function clustersOf(size: number, { tls, only, ...options }: Options, folder: string): readonly LoadedCluster[] {
  const home = mkdtempSync(join(folder, `${size}-`))
  return [
    new LoadedCluster('etcd', etcd(options.etcd), home, { size, tls }),
    new LoadedCluster('synod', synod, home, { size, tls }),
  ].filter(({ name }) => only === undefined || only === name)
}

function table(rows: readonly Row[], results: Results, hasTargets: boolean): string {
  const head = '/s, p50 / p99 ms, CPU µs per request (leader + followers)'
  const lines = [
    `| load | etcd: ${head} | Synod: ${head} | ratio /s | CPU | generator µs | other processes | target |`,
    '|---|---|---|---|---|---|---|---|',
  ]
  for (const row of rows) {
    const theirs = medians(results.get(`etcd ${row.name}`))
    const ours = medians(results.get(`synod ${row.name}`))

    const ratio = theirs && ours ? `${(ours.perSecond / theirs.perSecond).toFixed(2)}x` : ''
    const cpu = theirs && ours ? `${(total(theirs.cpu) / total(ours.cpu)).toFixed(1)}x less` : ''
    const both = [theirs, ours].filter((result) => result !== undefined)
    const load = both.map(({ loadCpu }) => loadCpu.toFixed(1)).join(', ')
    const otherCpuShare = both.map((result) => percent(result.otherCpuShare)).join(', ')
    const target = hasTargets && theirs && ours ? formatVerdict(targetFor(row), theirs, ours) : ''
    lines.push(`| ${[row.name, columns(theirs), columns(ours), ratio, cpu, load, otherCpuShare, target].join(' | ')} |`)
  }
  return lines.join('\n')
}

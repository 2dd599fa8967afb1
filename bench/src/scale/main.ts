import { writeFileSync } from 'node:fs'
import { freemem } from 'node:os'
import { etcd, exitOnSignals, synod } from '../cluster.ts'
import { etcdNames, findEtcd, type FoundEtcd } from '../etcd-binaries.ts'
import { picture } from './plot.ts'
import { measureAll } from '../loaded-cluster.ts'
import { conditions, firstLine } from '../machine.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { fewKeys, GrowingCluster } from './growing-cluster.ts'
import { Comparison } from './comparison.ts'
import type { Values } from './figures.ts'
import { scaleRows } from './rows.ts'

const names = Object.keys(scaleRows)
const rowLines = Object.entries(scaleRows).map(([name, { about }]) => `    ${name.padEnd(10)}${about}\n`)

const usage = `Compares Synod with etcd on a large store, with 20-byte keys and 256-byte values.

  npm run bench -- scale [options]

  --keys N         largest key count; rows are also measured at a quarter and a sixteenth (default 1000000)
  --rows A,B       only these rows (default: all)
${rowLines.join('')}
  --members N      cluster size: 3, or 1, which needs a third of the memory and has no follower (default 3)
  --beside ETCD    the etcd to compare with: a path, or ${etcdNames.join(' or ')} (default: built)
  --seconds N      duration of each open-ended load (default 4)
  --rounds N       number of rounds, each on fresh clusters (default 1)
  --svg FILE       also plot the results by key count in this file
`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench scale', usage, read, run }, args)
}

interface Chosen {
  readonly keys: number
  readonly members: number
  readonly rows: readonly string[]
  readonly beside: FoundEtcd
  readonly seconds: number
  readonly rounds: number
  /** The file for the diagrams. */
  readonly svg: string | undefined
}

/** An upper bound on the memory and disk space per key, for either server. */
const bytesPerKey = 1300

function read(args: string[]): Chosen {
  const { svg, ...values } = readOptions(args, {
    keys: { type: 'string', default: '1000000' },
    rows: { type: 'string', default: names.join(',') },
    members: { type: 'string', default: '3' },
    beside: { type: 'string' },
    seconds: { type: 'string', default: '4' },
    rounds: { type: 'string', default: '1' },
    svg: { type: 'string' },
  })

  const keys = positiveInteger('--keys', values.keys)
  if (keys <= fewKeys) throw new WrongOption(`--keys is ${keys}: expected more than ${fewKeys}`)
  const members = positiveInteger('--members', values.members)
  if (members !== 1 && members !== 3) throw new WrongOption(`--members is ${members}: expected 1 or 3`)

  const memory = 2 * members * bytesPerKey * keys
  const [needed, free] = [memory, freemem()].map((bytes) => (bytes / 2 ** 30).toFixed(1))
  if (memory > freemem())
    throw new WrongOption(`--keys is ${keys}: the members need about ${needed} GiB of memory, and ${free} are free`)

  const rows = values.rows.split(',').filter((name) => members > 1 || name !== 'follower')
  const unknown = rows.find((name) => !names.includes(name))
  if (unknown !== undefined) throw new WrongOption(`--rows names ${unknown}: expected one of ${names.join(', ')}`)

  const seconds = positive('--seconds', values.seconds)
  const rounds = positiveInteger('--rounds', values.rounds)
  return { keys, members, rows, seconds, rounds, svg, beside: findEtcd(values.beside, '--beside') }
}

async function run({ keys: keysMax, members, rows, seconds, rounds, svg, beside }: Chosen): Promise<number> {
  exitOnSignals()
  const folder = scratchFolder()
  const version = firstLine(beside.path, ['--version'])
  console.log(`${conditions(folder)}; ${version} (${beside.from}); ${seconds} s per load; rounds: ${rounds}\n`)

  const sizes = [fewKeys, ...[16, 4, 1].map((part) => Math.round(keysMax / part)).filter((size) => size > fewKeys)]
  const measured = sizes.flatMap((keys, i) =>
    Object.entries(scaleRows)
      .filter(
        ([name, { at }]) => rows.includes(name) && (at === 'all' || keys === keysMax || (at === undefined && i > 0)),
      )
      .map(([name, { measure }]) => ({ name: `${name} ${keys}`, keys, measure })),
  )

  const clusters = [
    new GrowingCluster('etcd', etcd(beside.path), folder, members),
    new GrowingCluster('synod', synod, folder, members),
  ]
  const results = await measureAll(
    clusters,
    measured,
    rounds,
    async (cluster, { keys, measure }): Promise<Values> => {
      await cluster.grow(keys)
      return measure(cluster, { keys, ms: 1000 * seconds })
    },
    (values) => JSON.stringify(values),
  )

  const comparison = new Comparison(measured, results)
  console.log(comparison.table())
  if (svg !== undefined) writeFileSync(svg, picture(comparison.panels(), 'Synod and etcd with many keys'))
  return 0
}

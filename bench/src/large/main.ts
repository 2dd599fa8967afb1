import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { connect } from 'synod/internal/grpc'
import { etcd, synod } from '../cluster.ts'
import { paths } from '../etcd-api.ts'
import { etcdNames, findEtcd } from '../etcd-binaries.ts'
import { LoadedCluster } from '../loaded-cluster.ts'
import { firstLine } from '../machine.ts'
import { median } from '../median.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { fillRequests, repeat, rows, type Row } from './rows.ts'

const rowNames = rows.map(({ name }) => name).join(', ')

const usage = `Large requests at the leader of three members with 200,000 keys, for Synod and etcd.

  npm run bench -- large [options]

  --etcd PATH      the etcd to compare with, or ${etcdNames.join(' or ')} (default: built)
  --rounds N       number of clusters per server (default 3)
  --seconds N      duration of each row that measures latency (default 3)
  --rows A,B       some of: ${rowNames}
`

interface Options {
  readonly etcd: string
  readonly rounds: number
  readonly seconds: number
  readonly rows: readonly Row[]
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench large', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    etcd: { type: 'string', default: 'built' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    rows: { type: 'string' },
  })
  const names = values.rows?.split(',')
  const unknown = names?.find((name) => !rows.some((row) => row.name === name))
  if (unknown !== undefined) throw new WrongOption(`--rows names ${unknown}: expected one of ${rowNames}`)

  return {
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: positive('--seconds', values.seconds),
    rows: rows.filter(({ name }) => names?.includes(name) ?? true),
    etcd: findEtcd(values.etcd).path,
  }
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  const fill = options.rows.every(({ hasOwnKeys }) => hasOwnKeys === true) ? [] : fillRequests()
  const clusterOptions = { requestsMin: 2000 }
  const clusters = [
    new LoadedCluster('etcd', etcd(options.etcd), folder, clusterOptions),
    new LoadedCluster('synod', synod, folder, clusterOptions),
  ]

  const figures = new Map(clusters.map((cluster): [LoadedCluster, number[][]] => [cluster, []]))
  for (let round = 1; round <= options.rounds; round++) {
    for (const cluster of round % 2 === 1 ? clusters : clusters.toReversed()) {
      await cluster.start(`${round}`)
      figures.get(cluster)?.push(await measure(cluster, fill, options))
      await cluster.stop()
    }
  }

  console.log(`${firstLine(options.etcd, ['--version'])}; median of ${options.rounds} rounds\n`)
  console.log('| | etcd, ms | Synod, ms | ratio | target |\n|---|---|---|---|---|')
  for (const [index, { about, target }] of options.rows.entries()) {
    const [theirs = NaN, ours = NaN] = [...figures.values()].map((all) =>
      median(all.map((round) => round[index] ?? NaN)),
    )
    const ratio = ours / theirs
    const verdict = target === undefined ? '' : `${target}: ${ratio <= target ? 'met' : '**missed**'}`
    console.log(`| ${[about, theirs.toFixed(1), ours.toFixed(1), ratio.toFixed(2), verdict].join(' | ')} |`)
  }
  return 0
}

/** Returns the figure of each row. */
async function measure(cluster: LoadedCluster, fill: readonly Uint8Array[], options: Options): Promise<number[]> {
  const { clientPort } = (await cluster.leader()).place
  const channel = connect('127.0.0.1', clientPort)
  const puts = new Worker(new URL('steady-puts.ts', import.meta.url), { workerData: clientPort })
  await once(puts, 'message')
  await repeat(fill.length, async (number) => channel.unary(paths.txn, fill[number] ?? new Uint8Array()))

  const subject = { channel, puts, pids: cluster.members.map(({ pid }) => pid), ms: 1000 * options.seconds }
  const figures: number[] = []
  for (const row of options.rows) {
    const figure = await row.measure(subject)
    figures.push(figure)
    console.error(`${cluster.name} ${row.name}: ${figure.toFixed(1)} ms`)
  }

  channel.close()
  await puts.terminate()
  return figures
}

import { etcd, synod } from '../cluster.ts'
import { etcdNames, findEtcd } from '../etcd-binaries.ts'
import { LoadedCluster } from '../loaded-cluster.ts'
import { firstLine } from '../machine.ts'
import { median } from '../median.ts'
import { readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { kubernetes } from './kubernetes.ts'
import { latency } from './latency.ts'
import { leases } from './leases.ts'
import type { Figure, Workload } from './workload.ts'

/** In the order in which they run on one cluster. */
const workloads: ReadonlyMap<string, Workload> = new Map(Object.entries({ latency, leases, kubernetes }))
const names = [...workloads.keys()]

const usage = `Idle CPU, latency at 20 requests per second, leases at a follower and a Kubernetes mix, beside etcd.

  npm run bench -- everyday [options]

  --etcd PATH      the etcd to compare with, or ${etcdNames.join(' or ')} (default: built)
  --only NAMES     some of ${names.join(',')} (default: all)
  --rounds N       number of new clusters per server (default 3)
`

interface Options {
  readonly etcd: string
  readonly only: readonly string[]
  readonly rounds: number
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench everyday', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    etcd: { type: 'string', default: 'built' },
    only: { type: 'string', default: names.join(',') },
    rounds: { type: 'string', default: '3' },
  })
  const only = values.only.split(',')
  const unknown = only.find((name) => !workloads.has(name))
  if (unknown !== undefined) throw new WrongOption(`--only names ${unknown}: expected one of ${names.join(', ')}`)
  return { only, rounds: positiveInteger('--rounds', values.rounds), etcd: findEtcd(values.etcd).path }
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  const clusterOptions = { requestsMin: 0 }
  const theirs = new LoadedCluster('etcd', etcd(options.etcd), folder, clusterOptions)
  const ours = new LoadedCluster('synod', synod, folder, clusterOptions)

  const figures = new Map([theirs, ours].map((cluster): [LoadedCluster, Figure[]] => [cluster, []]))
  for (let round = 1; round <= options.rounds; round++)
    for (const cluster of round % 2 === 1 ? [theirs, ours] : [ours, theirs])
      figures.get(cluster)?.push(...(await measure(cluster, round, options.only)))

  console.log(`${firstLine(options.etcd, ['--version'])}; median of ${options.rounds} rounds\n`)
  console.log('| | etcd | Synod | ratio | target |\n|---|---|---|---|---|')
  for (const [name, all] of Map.groupBy(figures.get(ours) ?? [], (figure) => figure.name)) {
    const etcdValue = median(
      (figures.get(theirs) ?? []).filter((figure) => figure.name === name).map(({ value }) => value),
    )
    const synodValue = median(all.map(({ value }) => value))
    const ratio = synodValue / etcdValue
    console.log(
      `| ${[name, cell(etcdValue), cell(synodValue), ratio.toFixed(2), verdict(ratio, all[0]?.target)].join(' | ')} |`,
    )
  }
  return 0
}

async function measure(cluster: LoadedCluster, round: number, only: readonly string[]): Promise<Figure[]> {
  const figures: Figure[] = []
  await cluster.start(`everyday-${round}`)
  for (const [name, workload] of workloads) {
    if (!only.includes(name)) continue
    const leader = await cluster.leader()
    const [first, second] = cluster.members.filter((member) => member !== leader)
    if (first === undefined || second === undefined) throw new Error('the cluster has fewer than three members')
    figures.push(...(await workload([leader, first, second], cluster)))
  }
  await cluster.stop()
  return figures
}

function cell(value: number): string {
  return value.toFixed(value < 100 ? 2 : 0)
}

function verdict(ratio: number, target: Figure['target']): string {
  if (target === undefined) return ''

  const bound = 'atMost' in target ? target.atMost : target.atLeast
  const isMet = 'atMost' in target ? ratio <= bound : ratio >= bound
  return `${bound}: ${isMet ? 'met' : '**missed**'}`
}

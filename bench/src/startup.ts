import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { Subprocess } from '../../scripts/subprocess.ts'
import { etcd, synod, type ServerCommand, type ServerProcess } from './cluster.ts'
import { CallFailed } from './endpoint.ts'
import { paths, putRequest } from './etcd-api.ts'
import { etcdNames, findEtcd } from './etcd-binaries.ts'
import { LoadedCluster } from './loaded-cluster.ts'
import { firstLine, residentBytes } from './machine.ts'
import { median } from './median.ts'
import { readOptions, runProgram, positiveInteger } from './options.ts'
import { scratchFolder } from './scratch-folder.ts'

const usage = `Fixed costs: one \`synod get\` and an idle member's memory against an empty Node.js process, and a restart against etcd.

  npm run bench -- startup [options]

  --etcd PATH        the etcd to compare with, or ${etcdNames.join(' or ')} (default: built)
  --executable PATH  measure this single executable instead of the command on Node.js
  --rounds N         number of restarts per server; each round also runs 10 commands (default 9)
`

const commandsPerRound = 10
const putEveryMs = 10
const restartMaxMs = 30_000
const idleMs = 4000

interface Options {
  readonly etcd: string
  readonly synod: ServerCommand
  readonly rounds: number
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench startup', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    etcd: { type: 'string' },
    executable: { type: 'string' },
    rounds: { type: 'string', default: '9' },
  })
  return {
    rounds: positiveInteger('--rounds', values.rounds),
    synod: values.executable === undefined ? synod : { program: values.executable, arguments: ['start'] },
    etcd: findEtcd(values.etcd).path,
  }
}

async function run(options: Options): Promise<number> {
  const folder = scratchFolder()
  const clusterOptions = { requestsMin: 500 }
  const theirs = new LoadedCluster('etcd', etcd(options.etcd), folder, clusterOptions)
  const etcdRestartMs = await restartMs(theirs, options.rounds)
  await theirs.stop()

  const ours = new LoadedCluster('synod', options.synod, folder, clusterOptions)
  const synodRestartMs = await restartMs(ours, options.rounds)
  const bareBytes = await bareNodeBytes()
  const memberBytes = Math.max(...ours.members.map(({ pid }) => residentBytes(pid)))
  const { bareMs, getMs } = commandTimes(options, await ours.leader())
  await ours.stop()

  console.log(`${firstLine(options.etcd, ['--version'])}; Node.js ${process.versions.node}; medians\n`)
  console.log('| | baseline | its figure | Synod | ratio | target |\n|---|---|---|---|---|---|')
  printRow('`synod get`, ms', 'node', bareMs, getMs, 3)
  printRow('The largest of three idle members, MiB', 'node', bareBytes / 2 ** 20, memberBytes / 2 ** 20, 2)
  printRow('Restart of three members to the first write, ms', 'etcd', etcdRestartMs, synodRestartMs, 1.2)
  return 0
}

function printRow(name: string, beside: string, theirs: number, ours: number, target: number): void {
  const ratio = ours / theirs
  const verdict = `${target}: ${ratio <= target ? 'met' : '**missed**'}`
  console.log(`| ${[name, beside, theirs.toFixed(0), ours.toFixed(0), ratio.toFixed(2), verdict].join(' | ')} |`)
}

/** Starts a cluster, writes 1,000 puts, and then kills and restarts all members in each round. They stay running. */
async function restartMs(cluster: LoadedCluster, rounds: number): Promise<number> {
  await cluster.start('startup', ['--log-level', 'info'])
  const times: number[] = []
  for (let round = 0; round < rounds; round++) {
    await cluster.stop()
    const began = performance.now()
    for (const member of cluster.members) member.start()
    times.push((await firstWrite(cluster.members[round % cluster.members.length])) - began)
    await cluster.leader()
  }
  return median(times)
}

/**
 * Returns the time of the first acknowledged put. They are sent at a fixed rate, so a lost one delays no other. They go
 * to one member, because a client may be waiting for the slowest.
 */
async function firstWrite(member: ServerProcess | undefined): Promise<number> {
  const deadline = performance.now() + restartMaxMs
  const acknowledged: number[] = []
  const put = async (): Promise<void> => {
    try {
      await member?.endpoint.call(paths.put, putRequest('probe', 'x'), restartMaxMs)
      acknowledged.push(performance.now())
    } catch (error) {
      if (!(error instanceof CallFailed)) throw error
    }
  }

  while (acknowledged[0] === undefined) {
    if (performance.now() > deadline) throw new Error(`no write within ${restartMaxMs} ms of the restart`)
    void put()
    await sleep(putEveryMs)
  }
  return acknowledged[0]
}

/** The resident memory of a Node.js that has done nothing for `idleMs`. The members are idle for as long. */
async function bareNodeBytes(): Promise<number> {
  await using bare = new Subprocess(process.execPath, ['-e', `setTimeout(() => {}, ${restartMaxMs})`])
  await sleep(idleMs)
  return residentBytes(bare.child.pid ?? 0)
}

function commandTimes(options: Options, member: ServerProcess): { bareMs: number; getMs: number } {
  const get = [
    ...options.synod.arguments.slice(0, -1),
    'get',
    'probe',
    `--endpoints=127.0.0.1:${member.place.clientPort}`,
  ]
  const timed = (program: string, args: readonly string[]): number => {
    const began = performance.now()
    execFileSync(program, args)
    return performance.now() - began
  }

  const pairs = Array.from({ length: commandsPerRound * options.rounds }, () => ({
    bare: timed(process.execPath, ['-e', '']),
    get: timed(options.synod.program, get),
  }))
  return { bareMs: median(pairs.map((pair) => pair.bare)), getMs: median(pairs.map((pair) => pair.get)) }
}

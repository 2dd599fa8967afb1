import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts, synod } from '../cluster.ts'
import { LoadedCluster } from '../loaded-cluster.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import { putRow } from '../rows.ts'
import type { LoadResponse, LoadRequest } from './load.ts'
import { scratchFolder } from '../scratch-folder.ts'

const usage = `Compares the throughput of \`replicate\` with another system. Each has three processes, and is loaded at its leader.

  npm run bench -- replicate [options]

  --rounds N     number of rounds, each on fresh clusters (default 3)
  --seconds N    minimum duration of each row (default 3)
  --requests N   minimum number of puts in each of the server's rows, at least 1000 (default 20000)
  --beside NAME  server: Synod's server (default); antietcd: the npm package, installed into a temporary folder;
                 go: a counter on hashicorp/raft and on dragonboat, which needs Go (about 90 s with --seconds 1)
`

const callers = [1, 64, 1000]

interface Options {
  readonly rounds: number
  readonly seconds: number
  readonly requests: number
  readonly beside: string
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench replicate', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { rounds, seconds, requests, beside } = readOptions(args, {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    requests: { type: 'string', default: '20000' },
    beside: { type: 'string', default: 'server' },
  })
  if (!Object.hasOwn(comparisons, beside))
    throw new WrongOption(`--beside is ${beside}: expected ${Object.keys(comparisons).join(' or ')}`)
  const least = positiveInteger('--requests', requests)
  if (least < 1000) throw new WrongOption(`--requests is ${requests}: expected at least 1000, one for each caller`)
  return {
    rounds: positiveInteger('--rounds', rounds),
    seconds: positive('--seconds', seconds),
    requests: least,
    beside,
  }
}

/** Commands per second for each number of callers, on a fresh cluster in this folder. */
type Round = (folder: string) => Promise<readonly number[]>

/** One table. `own` is the program that runs a `replicate` member, and `others` are keyed by column title. */
interface Comparison {
  readonly own: string
  readonly others: Readonly<Record<string, Round>>
}

/** The systems to compare `replicate` with. Each may install its files in `folder`. */
const comparisons: Readonly<Record<string, (options: Options, folder: string) => Comparison>> = {
  server: (options) => ({ own: 'member.ts', others: { 'server: puts per second': server(options) } }),
  antietcd: ({ seconds }, folder) => {
    install('antietcd@1.3.1', folder)
    const round = replicas(inNode('antietcd-member.ts'), seconds, folder)
    return { own: 'member.ts', others: { 'antietcd: puts per second': round } }
  },
  go: ({ seconds }) => {
    const build = join(import.meta.dirname, '../../build-go-member')
    const program = execFileSync(build, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim()
    const rounds = ['hashicorp/raft', 'dragonboat'].map((name) => [name, replicas([program], seconds, name)] as const)
    return { own: 'counter-member.ts', others: Object.fromEntries(rounds) }
  },
}

function server({ requests, seconds }: Options): Round {
  return async (folder) => {
    const cluster = new LoadedCluster('synod', synod, folder, { requestsMin: requests })
    await cluster.start('1')
    const perSecond: number[] = []
    for (const count of callers) perSecond.push((await cluster.measure(putRow(count, 1), seconds)).perSecond)
    await cluster.stop()
    return perSecond
  }
}

async function run(options: Options): Promise<number> {
  const { rounds, seconds, beside } = options
  const folder = scratchFolder()
  console.log(`${conditions(folder)}; ${rounds} rounds of ${seconds} s per row\n`)
  const { own = '', others } = comparisons[beside]?.(options, join(folder, 'other')) ?? {}
  const columns = Object.entries({ 'replicate: commands per second': replicas(inNode(own), seconds), ...others }).map(
    ([title, measure]) => ({ title, measure, results: [] as (readonly number[])[] }),
  )
  for (let round = 1; round <= rounds; round++)
    for (const [i, { measure, results }] of columns.entries())
      results.push(await measure(join(folder, `${round}-${i}`)))
  const titles = ['callers', ...columns.map(({ title }) => title), columns.length > 2 ? 'ratio to the faster' : 'ratio']
  console.log(`| ${titles.join(' | ')} |\n|${'---|'.repeat(titles.length)}`)
  for (const [row, count] of callers.entries()) {
    const medians = columns.map(({ results }) => median(results.map((perSecond) => perSecond[row] ?? 0)))
    const [mine = 0, ...theirs] = medians
    const ratio = (mine / Math.max(...theirs)).toFixed(2)
    console.log(`| ${[count, ...medians.map(Math.round), ratio].join(' | ')} |`)
  }
  return 0
}

function inNode(file: string): readonly string[] {
  return [process.execPath, '-C', '@synod/source', join(import.meta.dirname, file)]
}

/** `command` starts one member, and `more` is appended to its arguments. */
function replicas(command: readonly string[], seconds: number, ...more: readonly string[]): Round {
  return async (folder) => {
    mkdirSync(folder)
    const ports = await freePorts(3)
    const addresses = Object.fromEntries(ports.map((port, i) => [`n${i + 1}`, `127.0.0.1:${port}`]))
    const members = Object.keys(addresses).map((name) =>
      startMember([...command, name, join(folder, name), JSON.stringify(addresses), ...more]),
    )
    try {
      await Promise.all(members.map(async (member) => member.read()))
      const perSecond: number[] = []
      // Warm up as the server's rows do: first with many callers, then with each row's own concurrency.
      await ask(members, { callers: 64, seconds })
      for (const count of callers) {
        await ask(members, { callers: count, seconds })
        perSecond.push(await ask(members, { callers: count, seconds }))
      }
      return perSecond
    } finally {
      await Promise.all(members.map(async (member) => member.stop()))
    }
  }
}

/** Installs a package on demand, so that it need not be a dependency of the repository. */
function install(what: string, folder: string): void {
  const commandLine = ['install', '--ignore-scripts', '--no-audit', '--no-fund', '--prefix', folder, what]
  execFileSync('npm', commandLine, { stdio: ['ignore', 'ignore', 'inherit'] })
}

interface MemberProcess {
  write(request: LoadRequest): void
  read(): Promise<LoadResponse>
  stop(): Promise<void>
}

function startMember([program = '', ...commandLine]: readonly string[]): MemberProcess {
  const child = spawn(program, commandLine, { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return {
    write: (request) => void child.stdin.write(`${JSON.stringify(request)}\n`),
    read: async () => {
      const line = await lines.next()
      if (line.done === true) throw new Error(`a member has exited early: ${[program, ...commandLine].join(' ')}`)
      return JSON.parse(line.value) as LoadResponse
    },
    stop: async () => {
      child.kill()
      await exited
    },
  }
}

/** Loads the leader. */
async function ask(members: readonly MemberProcess[], request: LoadRequest): Promise<number> {
  for (;;) {
    for (const member of members) {
      member.write(request)
      const response = await member.read()
      if (response !== null) return response
    }
    await sleep(100)
  }
}

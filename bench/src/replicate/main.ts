import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { Subprocess } from '../../../scripts/subprocess.ts'
import { freePorts, synod } from '../cluster.ts'
import { table } from '../engines/tables.ts'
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
  --requests N   number of commands in each row's warm-up, and minimum number of puts in each of the server's rows,
                 at least 1000 (default 20000)
  --cold         measure without a warm-up, beside go or hiqlite
  --beside NAME  server: Synod's server (default);
                 go: a counter on hashicorp/raft and on dragonboat, which needs Go;
                 hiqlite: inserts into sqlite() with both ways of execution, and into hiqlite, which needs Rust
`

const callers = [1, 64, 1000]
/** A slow system ends its warm-up after this time. */
const warmUpSecondsMax = 30

interface Options {
  readonly rounds: number
  readonly seconds: number
  readonly requests: number
  readonly cold: boolean
  readonly beside: string
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench replicate', usage, read, run }, args)
}

function read(args: string[]): Options {
  const { rounds, seconds, requests, cold, beside } = readOptions(args, {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    requests: { type: 'string', default: '20000' },
    cold: { type: 'boolean', default: false },
    beside: { type: 'string', default: 'server' },
  })
  if (!Object.hasOwn(comparisons, beside))
    throw new WrongOption(`--beside is ${beside}: expected ${Object.keys(comparisons).join(' or ')}`)
  if (cold && beside === 'server') throw new WrongOption('--cold needs --beside go or --beside hiqlite')

  const requestsMin = positiveInteger('--requests', requests)
  if (requestsMin < 1000)
    throw new WrongOption(`--requests is ${requests}: expected at least 1000, one for each caller`)

  return {
    rounds: positiveInteger('--rounds', rounds),
    seconds: positive('--seconds', seconds),
    requests: requestsMin,
    cold,
    beside,
  }
}

/** Commands per second for each number of callers, on a fresh cluster in this folder. */
type Round = (folder: string) => Promise<readonly number[]>

/** One table. The rounds of `replicate` and of the other systems are keyed by column title. */
interface Comparison {
  readonly own: Readonly<Record<string, Round>>
  readonly others: Readonly<Record<string, Round>>
}

/** The systems to compare `replicate` with. */
const comparisons: Readonly<Record<string, (options: Options) => Comparison>> = {
  server: (options) => ({
    own: { replicate: replicas(inNode('member.ts'), options) },
    others: { server: server(options) },
  }),
  go: (options) => {
    const program = built('build-go-member')
    const rounds = ['hashicorp/raft', 'dragonboat'].map((name) => [name, replicas([program], options, name)] as const)
    return { own: { replicate: replicas(inNode('counter-member.ts'), options) }, others: Object.fromEntries(rounds) }
  },
  hiqlite: (options) => ({
    own: {
      'on the leader': replicas(inNode('insert-member.ts'), options, 'leader'),
      'on every member': replicas(inNode('insert-member.ts'), options, 'all'),
    },
    others: { hiqlite: hiqlite(built('build-hiqlite-member'), options) },
  }),
}

/** Runs a build script, and returns the path of its program. */
function built(script: string): string {
  const path = join(import.meta.dirname, '../..', script)
  return execFileSync(path, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim()
}

/** Each of its members has a second address, for its API. */
function hiqlite(program: string, options: Options): Round {
  return async (folder) => {
    const round = replicas([program], options, JSON.stringify(await freeAddresses()))
    return round(folder)
  }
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

  const { own = {}, others = {} } = comparisons[beside]?.(options) ?? {}
  const ownColumns = columnsOf(own)
  const otherColumns = columnsOf(others)
  const columns = [...ownColumns, ...otherColumns]

  for (let round = 1; round <= rounds; round++)
    for (const [i, { measure, results }] of columns.entries())
      results.push(await measure(join(folder, `${round}-${i}`)))

  const rows = callers.map((count, row) => {
    const medianOf = ({ results }: Column): number => median(results.map((perSecond) => perSecond[row] ?? 0))
    const fastestOther = Math.max(...otherColumns.map(medianOf))
    const rates = columns.map((column) => medianOf(column).toFixed(0))
    const ratios = ownColumns.map((column) => (medianOf(column) / fastestOther).toFixed(2))
    return [String(count), ...rates, ...ratios]
  })

  const titles = [...columns.map(({ title }) => title), ...ownColumns.map(({ title }) => `ratio: ${title}`)]
  console.log('Commands per second. A ratio compares with the fastest other system.\n')
  console.log(table(['callers', ...titles], rows))
  return 0
}

interface Column {
  readonly title: string
  readonly measure: Round
  /** One for each round so far. */
  readonly results: (readonly number[])[]
}

function columnsOf(rounds: Readonly<Record<string, Round>>): Column[] {
  return Object.entries(rounds).map(([title, measure]) => ({ title, measure, results: [] }))
}

async function freeAddresses(): Promise<Record<string, string>> {
  const ports = await freePorts(3)
  return Object.fromEntries(ports.map((port, i) => [`n${i + 1}`, `127.0.0.1:${port}`]))
}

function inNode(file: string): readonly string[] {
  return [process.execPath, '-C', '@synod/source', join(import.meta.dirname, file)]
}

/** `command` starts one member, and `more` is appended to its arguments. */
function replicas(command: readonly string[], options: Options, ...more: readonly string[]): Round {
  const { seconds, requests, cold } = options

  return async (folder) => {
    mkdirSync(folder)
    const addresses = await freeAddresses()
    const members = Object.keys(addresses).map((name) =>
      startMember([...command, name, join(folder, name), JSON.stringify(addresses), ...more]),
    )

    try {
      await Promise.all(members.map(async (member) => member.read()))
      const perSecond: number[] = []

      for (const count of callers) {
        if (!cold) await warmUp(members, { callers: count, seconds }, requests)
        perSecond.push(await loadLeader(members, { callers: count, seconds }))
      }
      return perSecond
    } finally {
      await Promise.all(members.map(async (member) => member.stop()))
    }
  }
}

/**
 * Runs the load that is to be measured until it has made this many commands. V8 optimizes code by how often it runs, and
 * a lone caller takes other paths than many, so neither a fixed time nor another load would do.
 */
async function warmUp(members: readonly MemberProcess[], load: LoadRequest, commands: number): Promise<void> {
  let made = 0
  for (let elapsed = 0; made < commands && elapsed < warmUpSecondsMax; elapsed += load.seconds) {
    const perSecond = await loadLeader(members, load)
    made += perSecond * load.seconds
  }
}

interface MemberProcess {
  write(request: LoadRequest): void
  read(): Promise<LoadResponse>
  stop(): Promise<void>
}

function startMember([program = '', ...commandLine]: readonly string[]): MemberProcess {
  const member = new Subprocess(program, commandLine, { stdio: ['pipe', 'pipe', 'inherit'] })
  const { stdin, stdout } = member.child
  if (stdin === null || stdout === null) throw new Error('the input and the output of a member are pipes')

  const lines = createInterface(stdout)[Symbol.asyncIterator]()
  return {
    write: (request) => void stdin.write(`${JSON.stringify(request)}\n`),
    read: async () => {
      const line = await lines.next()
      if (line.done === true) throw new Error(`a member has exited early: ${[program, ...commandLine].join(' ')}`)
      return JSON.parse(line.value) as LoadResponse
    },
    stop: async () => member.kill('SIGTERM'),
  }
}

/** Offers the load to each member until the leader takes it, and returns its commands per second. */
async function loadLeader(members: readonly MemberProcess[], request: LoadRequest): Promise<number> {
  for (;;) {
    for (const member of members) {
      member.write(request)
      const response = await member.read()
      if (response !== null) return response
    }
    await sleep(100)
  }
}

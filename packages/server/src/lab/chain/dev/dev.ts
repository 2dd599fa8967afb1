import { createPrivateKey, createPublicKey, hash, type KeyObject } from 'node:crypto'
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isInstance, present, type Signs } from 'synod/internal/core'
import { createDirectory, HaltedAtStart, StartFailed, withResolvers, Ed25519Signatures } from 'synod/internal/runtime'
import { guarded } from '../../../cli/dev/dev-directory.ts'
import { onStopSignals } from '../../../cli/stop-signals.ts'
import { CommandError, exitCodes, messageOf } from '../../../config/exit.ts'
import type { ChainEngineName } from './engine-names.ts'
import { chainEngines, type ChainSettings, type MemberSettings } from './engines.ts'
import { ChainSession } from './session.ts'
import { Terminal } from './terminal.ts'

export interface ChainDevOptions {
  readonly engine: ChainEngineName
  readonly dataDir: string
  readonly basePort: number
  /** If undefined, an existing chain keeps its interval, and a new one gets the default. */
  readonly blockInterval?: number | undefined
}

const defaultBlockInterval = 2000

const ids = ['a', 'b', 'c', 'd']
const balances = { alice: 10, bob: 0, carol: 0 }
const accounts = Object.keys(balances)
const segmentBytes = 1024 * 1024
const pollMs = 10

/** Runs four blockchain nodes in this process, and executes commands from standard input. */
export async function chainDev({ engine: name, dataDir, basePort, ...given }: ChainDevOptions): Promise<number> {
  const engine = chainEngines[name]
  const directory = join(resolve(dataDir), name)
  const { time, blockInterval } = chainTiming(directory, given.blockInterval)
  const chain: ChainSettings = { balances, blockInterval, time }
  const keys = playKeys([...ids, ...accounts])
  const ended = withResolvers<number>()
  const terminal = new Terminal(() => ended.resolve(exitCodes.ok))
  const session = new ChainSession(ids, keys, accounts, (line) => terminal.print(line))
  const members = [...session.members.values()]
  const unlisten = onStopSignals(
    () => ended.resolve(exitCodes.ok),
    () => process.exit(exitCodes.failed),
  )
  const settings = (id: string): Omit<MemberSettings, 'node' | 'observer'> => ({
    data: join(directory, id),
    group: `chain dev ${JSON.stringify(chain)}`,
    members: Object.fromEntries(ids.map((each, i) => [each, `127.0.0.1:${basePort + i}`])),
    segmentBytes,
    signs: present(keys.get(id), `${id} has a key`),
    reaches: (peer) => session.canReach(id, peer),
    onHalt: ({ message }) => {
      terminal.print(`${id} has stopped: ${message}`)
      ended.resolve(exitCodes.failed)
    },
  })
  try {
    const starts = await Promise.allSettled(
      members.map(async (member) => member.start(engine, chain, settings(member.id))),
    )
    for (const [i, start] of starts.entries())
      if (start.status === 'rejected') throw startError(start.reason, join(directory, ids[i] ?? ''))
    while (!members.every(({ runs }) => runs)) await sleep(pollMs)
    const height = Math.max(...members.map(({ restored }) => restored))
    terminal.print(
      `${ids.join(', ')} ${engine.verb} a block about every ${blockInterval / 1000} s. ` +
        `${height === 0 ? 'alice has 10' : `Resuming after block ${height}`}. Type help for the commands.`,
    )
    void executeAll(terminal, session).then(() => ended.resolve(exitCodes.ok), ended.reject)
    return await ended.promise
  } finally {
    unlisten()
    session.end()
    terminal.close()
    await Promise.all(members.map(async (member) => member.close()))
  }
}

async function executeAll(terminal: Terminal, session: ChainSession): Promise<void> {
  for await (const line of terminal.commands()) if (!(await session.execute(line))) return
}

function startError(error: unknown, directory: string): unknown {
  if (error instanceof HaltedAtStart && error.halt.code === 'corrupt')
    return new CommandError(
      `${directory} is damaged: ${messageOf(error)}. Use another --data-dir, or delete ${dirname(directory)} to start a new chain`,
      exitCodes.failed,
      { cause: error },
    )
  if (error instanceof StartFailed && error.detail.code === 'address')
    return new CommandError(
      `port ${error.detail.port} is not available: use another --base-port, or stop the process that listens there`,
      exitCodes.failed,
      { cause: error },
    )
  return error instanceof StartFailed || error instanceof HaltedAtStart
    ? new CommandError(messageOf(error), exitCodes.failed, { cause: error })
    : error
}

/** The version of the file that stores when the chain began. */
const version = 2

type Timing = Pick<ChainSettings, 'time' | 'blockInterval'>

/** When the chain in this directory began, in seconds since 1970, and its interval. A new one begins now. */
function chainTiming(directory: string, given: number | undefined): Timing {
  return guarded(directory, () => {
    const file = join(directory, 'chain.json')
    createDirectory(directory)
    if (existsSync(file)) return storedTiming(file, given)
    const blockInterval = given ?? defaultBlockInterval
    const time = Math.floor(Date.now() / 1000)
    writeFileSync(`${file}-aside`, `${JSON.stringify({ v: version, time, blockInterval })}\n`, { mode: 0o600 })
    renameSync(`${file}-aside`, file)
    return { time, blockInterval }
  })
}

function storedTiming(file: string, given: number | undefined): Timing {
  const { v, time, blockInterval: stored } = fieldsIn(readFileSync(file, 'utf8'))
  if (v !== version || typeof time !== 'number' || typeof stored !== 'number')
    throw new CommandError(`${file} cannot be read by this version: use another --data-dir, or delete ${dirname(file)}`)
  if (given === undefined || given === stored) return { time, blockInterval: stored }
  throw new CommandError(
    `this chain was created with --block-interval ${stored}: pass that value, use another --data-dir, or delete ${dirname(file)}`,
  )
}

function fieldsIn(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) }
  } catch (error) {
    if (isInstance(error, SyntaxError)) return {}
    throw error
  }
}

/** The PKCS #8 prefix of an Ed25519 private key. The 32-byte seed follows it. */
const keyPrefix = Buffer.from('302e020100300506032b657004220420', 'hex')

/** Derives a key from each name. Anyone can therefore sign for any account, so there is no secret to keep. */
function playKeys(names: readonly string[]): ReadonlyMap<string, Signs> {
  const keys = names.map((name) => [name, playKey(name)] as const)
  const publicKeys = Object.fromEntries(keys.map(([name, key]) => [name, createPublicKey(key)]))
  return new Map(keys.map(([name, key]) => [name, new Ed25519Signatures(key, publicKeys)]))
}

function playKey(name: string): KeyObject {
  const seed = hash('sha256', `synod chain dev ${name}`, 'buffer')
  return createPrivateKey({ key: Buffer.concat([keyPrefix, seed]), format: 'der', type: 'pkcs8' })
}

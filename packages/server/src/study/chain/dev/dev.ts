import { createPrivateKey, createPublicKey, hash, type KeyObject } from 'node:crypto'
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { isInstance, type Signs } from 'synod/internal/core'
import { createDirectory, withResolvers, Ed25519Signatures } from 'synod/internal/runtime'
import { guarded } from '../../../terminal/dev-directory.ts'
import { onStopSignals } from '../../../terminal/stop-signals.ts'
import { CommandError, exitCodes } from '../../../base/exit.ts'
import { founders, joiners } from './commands.ts'
import { chainEngineNames, type ChainEngineName } from './engine-names.ts'
import { chainEngines, type ChainSettings } from './engines.ts'
import { Launcher } from './launcher.ts'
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

const balances = { alice: 10, bob: 0, carol: 0 }
const accounts = Object.keys(balances)

/**
 * `synod chain dev`: runs four blockchain nodes and any joiners in this process, and executes commands from standard
 * input. The `Launcher` starts the nodes, and the `ChainSession` executes the commands. Returns the exit code.
 */
export async function chainDev({ engine: name, dataDir, basePort, ...given }: ChainDevOptions): Promise<number> {
  const engine = chainEngines[name]
  const directory = join(resolve(dataDir), name)
  const { time, blockInterval } = chainTiming(directory, given.blockInterval)
  const chain: ChainSettings = { balances, blockInterval, time }
  const keys = playKeys([...founders, ...joiners, ...accounts])

  // Whatever ends the command resolves this with the exit code. A second stop signal ends the process at once.
  const exit = withResolvers<number>()
  const terminal = new Terminal(() => exit.resolve(exitCodes.ok))
  const unlisten = onStopSignals(
    () => exit.resolve(exitCodes.ok),
    () => process.exit(exitCodes.failed),
  )

  const session: ChainSession = new ChainSession(founders, {
    keys,
    accounts,
    print: (line) => terminal.print(line),
    startJoiner: async (joiner) => launcher.start([joiner]),
  })

  const launcher = new Launcher({
    engine,
    chain,
    directory,
    basePort,
    keys,
    canReach: (from, to) => session.canReach(from, to),
    stopped: (id, { message }) => {
      terminal.print(`${id} has stopped: ${message}`)
      exit.resolve(exitCodes.failed)
    },
  })

  const run = async (): Promise<void> => {
    const members = [...session.members.values()]
    await launcher.start(members)
    if (launcher.isClosed) return

    // The height of the chain that the nodes have read from their disks. It is 0 for a new chain.
    const height = Math.max(...members.map(({ restored }) => restored))
    terminal.print(
      `${founders.join(', ')} ${engine.verb} a block about every ${blockInterval / 1000} s. ` +
        `${height === 0 ? 'alice has 10' : `Resuming after block ${height}`}. Type help for the commands.`,
    )

    // A user who has forgotten --engine would otherwise take the stored chain for lost.
    const other = chainEngineNames.find((engineName) => engineName !== name && existsSync(join(dataDir, engineName)))
    if (height === 0 && other !== undefined)
      terminal.print(`This is a new ${name} chain. To resume the stored one instead, pass --engine ${other}.`)

    // Nodes that joined in an earlier session have a directory, and join again.
    const earlierJoiners = joiners.filter((id) => existsSync(join(directory, id)))
    for (const id of earlierJoiners) {
      const continues = await session.execute(`join ${id}`)
      if (!continues) return
    }

    for await (const line of terminal.commands()) {
      const continues = await session.execute(line)
      if (!continues) return
    }
  }

  try {
    void run().then(() => exit.resolve(exitCodes.ok), exit.reject)
    return await exit.promise
  } finally {
    unlisten()
    session.end()
    terminal.close()
    await launcher.close()
  }
}

/** The version of the file that stores when the chain began. */
const version = 2

type Timing = Pick<ChainSettings, 'time' | 'blockInterval'>

/**
 * When the chain in this directory began, in seconds since 1970, and its interval. A new chain begins now. `given` is
 * `--block-interval`. `guarded` turns an error of the file system into a message for the user.
 */
function chainTiming(directory: string, given: number | undefined): Timing {
  return guarded(directory, () => {
    const file = join(directory, 'chain.json')
    createDirectory(directory)
    if (existsSync(file)) return storedTiming(file, given)

    const blockInterval = given ?? defaultBlockInterval
    const time = Math.floor(Date.now() / 1000)

    // The rename keeps a crash from leaving half a file.
    const temporary = `${file}-aside`
    writeFileSync(temporary, `${JSON.stringify({ v: version, time, blockInterval })}\n`, { mode: 0o600 })
    renameSync(temporary, file)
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

/** Returns no fields if the text is not JSON. */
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

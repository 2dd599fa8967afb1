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

/** The accounts of a new chain, with their money. */
const balances = { alice: 10, bob: 0, carol: 0 }
const accounts = Object.keys(balances)

/**
 * `synod chain dev` runs a small blockchain in this process, and returns the exit code when it ends. The chain begins
 * with four nodes, the founders, and further nodes may join. Three objects share the work:
 *
 * - The `Terminal` reads commands from standard input, and prints.
 * - The `ChainSession` executes the commands, and reports what happens to the chain.
 * - The `Launcher` starts and stops the nodes.
 */
export async function chainDev(options: ChainDevOptions): Promise<number> {
  const { engine: name, dataDir, basePort } = options
  const engine = chainEngines[name]
  const directory = join(resolve(dataDir), name)
  const { time, blockInterval } = loadOrCreateTiming(directory, options.blockInterval)
  const chain: ChainSettings = { balances, blockInterval, time }
  const keys = playKeys([...founders, ...joiners, ...accounts])

  // The command can end in many ways: the end of the input, Ctrl-C, a signal, or a node that stops. Each resolves this.
  const exit = withResolvers<number>()
  const exitNormally = (): void => exit.resolve(exitCodes.ok)
  const terminal = new Terminal(exitNormally)
  const exitAtOnce = (): void => process.exit(exitCodes.failed)
  // The first stop signal shuts the nodes down in order. A second one does not wait for that.
  const removeSignalHandlers = onStopSignals(exitNormally, exitAtOnce)

  // The session and the launcher call each other, but only once both exist.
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

  const startAndRunCommands = async (): Promise<void> => {
    const members = [...session.members.values()]
    await launcher.start(members)
    if (launcher.isClosed) return

    // The height of the chain that the nodes have read from their disks. It is 0 for a new chain.
    const height = Math.max(...members.map(({ restoredHeight }) => restoredHeight))
    terminal.print(
      `${founders.join(', ')} ${engine.verb} a block about every ${blockInterval / 1000} s. ` +
        `${height === 0 ? 'alice has 10' : `Resuming after block ${height}`}. Type help for the commands.`,
    )

    // Each engine has its own directory. A user who has forgotten --engine gets a new chain, and might think that the
    // stored one is lost.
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
    void startAndRunCommands().then(exitNormally, exit.reject)
    return await exit.promise
  } finally {
    removeSignalHandlers()
    session.end()
    terminal.close()
    await launcher.close()
  }
}

/** The version of the format of chain.json, the file that stores a chain's timing. */
const formatVersion = 2

/** When a chain began, in seconds since 1970, and the milliseconds between its blocks. Neither may ever change. */
type Timing = Pick<ChainSettings, 'time' | 'blockInterval'>

/**
 * Reads the timing of the chain in this directory. If there is no chain, it stores the timing of one that begins now.
 */
function loadOrCreateTiming(directory: string, requestedInterval: number | undefined): Timing {
  // `guarded` turns an error of the file system into a message for the user.
  return guarded(directory, () => {
    const file = join(directory, 'chain.json')
    createDirectory(directory)
    if (existsSync(file)) return storedTiming(file, requestedInterval)

    const blockInterval = requestedInterval ?? defaultBlockInterval
    const time = Math.floor(Date.now() / 1000)

    // Write under another name and then rename, so that a crash cannot leave half a file.
    const temporary = `${file}-aside`
    writeFileSync(temporary, `${JSON.stringify({ v: formatVersion, time, blockInterval })}\n`, { mode: 0o600 })
    renameSync(temporary, file)
    return { time, blockInterval }
  })
}

/** Throws `CommandError` if the file cannot be understood, or the user has asked for another interval. */
function storedTiming(file: string, requestedInterval: number | undefined): Timing {
  const { v, time, blockInterval: stored } = fieldsIn(readFileSync(file, 'utf8'))
  if (v !== formatVersion || typeof time !== 'number' || typeof stored !== 'number')
    throw new CommandError(`${file} cannot be read by this version: use another --data-dir, or delete ${dirname(file)}`)

  if (requestedInterval === undefined || requestedInterval === stored) return { time, blockInterval: stored }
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

/**
 * For each name, returns an object that signs as that name and verifies the signatures of all. The private keys are
 * derived from the names, so anyone can sign for any account. This is play money, and there is no secret to keep.
 */
function playKeys(names: readonly string[]): ReadonlyMap<string, Signs> {
  const keys = names.map((name) => [name, playKey(name)] as const)
  const publicKeys = Object.fromEntries(keys.map(([name, key]) => [name, createPublicKey(key)]))
  return new Map(keys.map(([name, key]) => [name, new Ed25519Signatures(key, publicKeys)]))
}

function playKey(name: string): KeyObject {
  const seed = hash('sha256', `synod chain dev ${name}`, 'buffer')
  return createPrivateKey({ key: Buffer.concat([keyPrefix, seed]), format: 'der', type: 'pkcs8' })
}

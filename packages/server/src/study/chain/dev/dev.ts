import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { withResolvers } from 'synod/internal/runtime'
import { onStopSignals } from '../../../terminal/stop-signals.ts'
import { exitCodes } from '../../../base/exit.ts'
import { founders, joiners } from './commands.ts'
import { chainEngineNames, type ChainEngineName } from './engine-names.ts'
import { chainEngines, type ChainSettings } from './engines.ts'
import { Launcher } from './launcher.ts'
import { playKeys } from './play-keys.ts'
import { ChainSession } from './session.ts'
import { Terminal } from './terminal.ts'
import { loadOrCreateTiming } from './timing.ts'

export interface ChainDevOptions {
  readonly engine: ChainEngineName
  readonly dataDir: string
  readonly basePort: number
  /** If undefined, an existing chain keeps its interval, and a new one gets the default. */
  readonly blockInterval?: number | undefined
}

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
  // The engine is the consensus protocol, such as proof of work.
  const { engine: name, dataDir, basePort } = options
  const engine = chainEngines[name]
  const directory = join(resolve(dataDir), name)
  // `time` is when the chain began, in seconds since 1970. `blockInterval` is in milliseconds.
  const { time, blockInterval } = loadOrCreateTiming(directory, options.blockInterval)
  const chain: ChainSettings = { balances, blockInterval, time }
  // The money is not real, so each signing key is simply derived from its owner's name.
  const keys = playKeys([...founders, ...joiners, ...accounts])

  // The command can end in many ways: the end of the input, Ctrl-C, a signal, or a node that stops. Each resolves this.
  const exit = withResolvers<number>()
  const exitNormally = (): void => exit.resolve(exitCodes.ok)
  const terminal = new Terminal(exitNormally)
  const exitAtOnce = (): void => process.exit(exitCodes.failed)
  // The first stop signal shuts the nodes down in order. A second one does not wait for that.
  const removeSignalHandlers = onStopSignals(exitNormally, exitAtOnce)

  // The session and the launcher refer to each other. That is safe, because neither constructor calls the other.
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
    // The command may have ended during the start, for example by Ctrl-C.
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

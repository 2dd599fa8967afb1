import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { present, type Halt, type NodeId, type Signs } from 'synod/internal/core'
import { HaltedAtStart, StartFailed, type LostDirectory } from 'synod/internal/runtime'
import { CommandError, exitCodes, messageOf } from '../../../base/exit.ts'
import { founders, joiners } from './commands.ts'
import type { ChainEngine, ChainSettings } from './engines.ts'
import type { ChainMember } from './member.ts'

/** The dependencies of `Launcher`. */
export interface LauncherParts {
  readonly engine: ChainEngine
  readonly chain: ChainSettings
  /** The chain's directory, which has one subdirectory for each node. */
  readonly directory: string
  /** The port of the first node. The others use the following ones. */
  readonly basePort: number
  /** Each node's signing key, by its name. */
  readonly keys: ReadonlyMap<string, Signs>
  /** False while the user has partitioned the network between the two nodes. */
  canReach(from: NodeId, to: NodeId): boolean
  /** Called if a node halts after it has started. */
  stopped(id: NodeId, reason: Halt): void
}

/** The size of each file of a node's journal. */
const segmentBytes = 1024 * 1024
const pollMs = 10
const portMax = 65_535

/**
 * Starts and stops the nodes of `synod chain dev`, and explains why one cannot start. The `founders` are the nodes with
 * which every chain begins, and the `joiners` are those that the user may add later.
 */
export class Launcher {
  private readonly parts: LauncherParts
  /**
   * Every node that was started. Its promise resolves once the node has opened its directory and port, or has failed
   * to. `close` waits for that, because a node cannot be closed while it is still opening.
   */
  private readonly opening = new Map<ChainMember, Promise<unknown>>()
  /** Set by `close`. No further node starts, and `start` stops waiting. */
  isClosed = false

  constructor(parts: LauncherParts) {
    this.parts = parts
  }

  /** Waits until these nodes are connected, or `close` is called. Throws `CommandError` if one cannot start. */
  async start(members: readonly ChainMember[]): Promise<void> {
    await Promise.all(members.map(async (member) => this.startOne(member)))
  }

  private async startOne(member: ChainMember): Promise<void> {
    if (this.isClosed) return

    // A node halts if it cannot go on, for example because its directory is damaged. A halt while we are waiting below
    // makes the start fail. After that, nobody is waiting, so it goes to `stopped`.
    let isRunning = false
    let haltAtStart: Halt | undefined
    const onHalt = (reason: Halt): void => {
      if (isRunning) this.parts.stopped(member.id, reason)
      else haltAtStart = reason
    }

    const opened = this.open(member, onHalt)
    this.opening.set(member, Promise.allSettled([opened]))

    try {
      await opened
      while (!member.isConnected && !this.isClosed) {
        if (haltAtStart !== undefined) throw new HaltedAtStart(haltAtStart)
        await sleep(pollMs)
      }
      isRunning = true
    } catch (error) {
      await member.close()
      throw startError(error, member.id, join(this.parts.directory, member.id))
    }
  }

  private async open(member: ChainMember, onHalt: (reason: Halt) => void): Promise<void> {
    const { engine, chain, directory, keys } = this.parts
    const { id } = member
    await member.start(engine, chain, {
      data: join(directory, id),
      // Nodes talk only to peers of the same group, so including the settings keeps different chains apart.
      group: `chain dev ${JSON.stringify(chain)}`,
      members: Object.fromEntries(founders.map((each) => [each, this.addressOf(each)])),
      // The founders know each other's addresses. Any later node must bring its own.
      joinsAt: founders.includes(id) ? undefined : this.addressOf(id),
      segmentBytes,
      signs: present(keys.get(id), `${id} has a key`),
      reaches: (peer) => this.parts.canReach(id, peer),
      onHalt,
    })
  }

  private addressOf(id: NodeId): string {
    const port = this.parts.basePort + [...founders, ...joiners].indexOf(id)
    if (port > portMax) throw new CommandError(`${id} would need port ${port}: use a lower --base-port`)
    return `127.0.0.1:${port}`
  }

  async close(): Promise<void> {
    this.isClosed = true
    await Promise.all(this.opening.values())
    await Promise.all([...this.opening.keys()].map(async (member) => member.close()))
  }
}

/** Converts an error that the user can fix to a `CommandError` with advice. Returns any other error unchanged. */
function startError(error: unknown, id: NodeId, directory: string): unknown {
  const failure = (message: string): CommandError => new CommandError(message, exitCodes.failed, { cause: error })

  if (error instanceof HaltedAtStart && isLostDirectory(error.halt)) {
    // A founder cannot be replaced, but a joiner can.
    const advice = founders.includes(id)
      ? `Use another --data-dir, or delete ${dirname(directory)} to start a new chain`
      : 'Delete that directory, and join under another name'
    return failure(`${directory} is damaged: ${error.halt.problem}. ${advice}`)
  }

  if (error instanceof StartFailed && error.detail.code === 'address')
    return failure(
      `port ${error.detail.port} is not available: use another --base-port, or stop the process that listens there`,
    )

  if (error instanceof StartFailed || error instanceof HaltedAtStart) return failure(messageOf(error))
  return error
}

function isLostDirectory(halt: Halt): halt is LostDirectory {
  return 'problem' in halt
}

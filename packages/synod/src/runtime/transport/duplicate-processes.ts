/**
 * When a member connects while a connection from another process of the same member is still open, that older
 * connection is called its rival. There are two explanations:
 *
 * - The member has restarted, and the rival is left over from its dead process. The new connection must replace it.
 * - Two processes are running on copies of one data directory. The new one must be refused, or else the two would keep
 *   taking over each other's connections.
 *
 * To tell them apart, the rival is watched for a few ticks of the transport's timer. Only a live process keeps sending.
 *
 * @module
 */
import type { NodeId } from '../../core/index.ts'

/** What a connection shows of the process at its other end. */
export interface ProcessConnection {
  /** The member that the process claims to be. */
  readonly from: NodeId | undefined
  /** A random ID for each start of a process. Undefined until the greeting has arrived. */
  readonly process: string | undefined
  /** Bytes received so far. A live process sends something in nearly every tick. */
  readonly received: number
}

/**
 * The rival counts as alive once it has sent something in this many ticks. One tick would not prove it, because bytes
 * from a dead process may still have been in transit when the new process connected.
 */
const activeTicksMin = 2
/** If the rival has not proved to be alive within this many ticks, it counts as dead. */
const waitedTicksMax = 5

/** A new connection that waits until it is clear whether its rival is alive. */
interface PendingCheck<Connection> {
  readonly newer: Connection
  readonly answer: (rival: Connection | undefined) => void
  /** How many bytes had arrived from the rival at the last tick. */
  rivalReceived: number
  /** The number of ticks in which the rival has sent something. */
  activeTicks: number
  waitedTicks: number
}

/** The transport calls `ask` for each connection that a peer opens, and `tick` from its timer. */
export class DuplicateProcesses<Connection extends ProcessConnection> {
  private readonly connectionOf: (from: NodeId) => Connection | undefined
  private pendingChecks: PendingCheck<Connection>[] = []

  /** `connectionOf` returns the accepted connection from a member, if there is one. */
  constructor(connectionOf: (from: NodeId) => Connection | undefined) {
    this.connectionOf = connectionOf
  }

  /**
   * Calls `answer` with the connection's rival if that is alive, and otherwise with undefined. If there is a rival, the
   * answer takes a few ticks.
   */
  ask(newer: Connection, answer: (rival: Connection | undefined) => void): void {
    const rival = this.rivalOf(newer)
    if (rival === undefined) answer(undefined)
    else this.pendingChecks.push({ newer, answer, rivalReceived: rival.received, activeTicks: 0, waitedTicks: 0 })
  }

  tick(): void {
    const pendingChecks = this.pendingChecks
    this.pendingChecks = []

    for (const check of pendingChecks) {
      const rival = this.rivalOf(check.newer)
      if (rival === undefined) {
        // The rival's connection has closed in the meantime.
        check.answer(undefined)
        continue
      }

      if (rival.received > check.rivalReceived) check.activeTicks++
      check.rivalReceived = rival.received
      check.waitedTicks++

      if (check.activeTicks >= activeTicksMin) check.answer(rival)
      else if (check.waitedTicks >= waitedTicksMax) check.answer(undefined)
      else this.pendingChecks.push(check)
    }
  }

  /** Returns the same member's accepted connection, if it is known to come from a different process. */
  private rivalOf({ from = '', process }: Connection): Connection | undefined {
    const current = this.connectionOf(from)
    return current?.process === process ? undefined : current
  }
}

import type { NodeId } from '../../core/index.ts'

/** What a connection shows of the process at its other end. */
export interface ProcessConnection {
  /** The member that the process claims to be. */
  readonly from: NodeId | undefined
  /** A random ID for each start of a process. The first release (0.1.0, build 78bc5fe) sends none. */
  readonly process: string | undefined
  /** Bytes received so far. A live process sends something in nearly every tick. */
  readonly received: number
}

/**
 * The older process counts as alive once it has sent something in this many ticks of the transport's timer. One is not
 * enough, since bytes of a dead process may still have been in flight when the newer process connected.
 */
const activeTicksMin = 2
/** After this many ticks without that proof, the older process counts as dead, and the newer one replaces it. */
const waitedTicksMax = 5

/** A new connection that waits until it is clear whether the member's older process, its rival, is alive. */
interface PendingCheck<Connection> {
  readonly newer: Connection
  readonly answer: (rival: Connection | undefined) => void
  /** The rival's `received` at the last tick. */
  received: number
  /** The number of ticks in which the rival has sent something. */
  activeTicks: number
  waitedTicks: number
}

/**
 * Distinguishes a restarted member from two processes that run on copies of one directory. The second process is
 * refused while the first is alive. Otherwise they would keep taking over each other's connections.
 *
 * The transport calls `ask` for each connection that a peer opens, and `tick` from its timer.
 */
export class DuplicateProcesses<Connection extends ProcessConnection> {
  private readonly current: (from: NodeId) => Connection | undefined
  private pendingChecks: PendingCheck<Connection>[] = []

  /** `current`: returns the present connection of a member, if there is one. */
  constructor(current: (from: NodeId) => Connection | undefined) {
    this.current = current
  }

  /**
   * Calls `answer` with the connection of another live process of the same member, or with undefined if there is none.
   * If there may be one, the answer takes a few ticks.
   */
  ask(newer: Connection, answer: (rival: Connection | undefined) => void): void {
    const rival = this.duplicateOf(newer)
    if (rival === undefined) answer(undefined)
    else this.pendingChecks.push({ newer, answer, received: rival.received, activeTicks: 0, waitedTicks: 0 })
  }

  tick(): void {
    const pendingChecks = this.pendingChecks
    this.pendingChecks = []

    for (const check of pendingChecks) {
      const rival = this.duplicateOf(check.newer)
      if (rival !== undefined && rival.received > check.received) check.activeTicks++
      check.received = rival?.received ?? 0
      check.waitedTicks++

      if (rival !== undefined && check.activeTicks >= activeTicksMin) check.answer(rival)
      else if (rival === undefined || check.waitedTicks >= waitedTicksMax) check.answer(undefined)
      else this.pendingChecks.push(check)
    }
  }

  /** Returns the member's current connection if both have a process ID and the IDs differ, and otherwise undefined. */
  private duplicateOf({ from = '', process }: Connection): Connection | undefined {
    const current = this.current(from)
    const isOther = process !== undefined && current?.process !== undefined && current.process !== process
    return isOther ? current : undefined
  }
}

import { isError, type Failure } from '../../../core/index.ts'
import type { Lane } from './lane.ts'
import { overviewQuery, type Overview } from './overview.ts'
import type { Panel } from './panel.ts'
import { PendingCall } from './pending-call.ts'

interface KeeperParts {
  /** The connections to the members, which follow the voters of each new overview. */
  readonly panel: Pick<Panel, 'adopt'>
  /**
   * The two lanes send the client's commands and queries in batches. `hasUnsent` says that calls are waiting to be
   * sent. The other fields are the last times at which something happened:
   *
   * - `agreedAt`: the members agreed on a call's outcome.
   * - `missedAt`: the members reported that they do not know an outcome.
   * - `lateAt`: a batch took too long.
   */
  readonly commandLane: Pick<Lane, 'hasUnsent' | 'agreedAt' | 'missedAt' | 'lateAt'>
  readonly queryLane: Pick<Lane, 'lateAt'>
  /** The timeout of a call, in milliseconds. */
  readonly timeout: number
  readonly send: (query: PendingCall) => void
  /** Fails all of the client's calls, except the commands that are already signed. */
  readonly failWaiting: (failure: Failure) => void
  /** Called when a query for an overview has ended. */
  readonly changed: () => void
}

/**
 * If none of its batches has been applied for this long, the client assumes that the members may have forgotten it.
 * `maySign` explains why that matters.
 */
const forgottenAfterMs = 5000
/** How often a busy client gets a new overview, to notice changes of the membership. */
const overviewEveryMs = 30_000
/** How often it gets one while its batches take too long, because a change of the membership may be the reason. */
const overviewWhileLateMs = 2000

/**
 * Keeps a recent _overview_ for a PBFT client that signs its commands: the cluster's ID, its voters, and the number of
 * commands that it has applied. The client gets an overview with a built-in query, and needs one to sign a batch.
 */
export class OverviewKeeper {
  newest: Overview | undefined
  /** The query in flight with which the client refreshes its overview, if any. */
  refreshCall: PendingCall | undefined
  private readonly parts: KeeperParts
  /** When the last overview arrived. */
  private overviewAt = -Infinity
  private refreshBeganAt = -Infinity

  constructor(parts: KeeperParts) {
    this.parts = parts
  }

  /** Returns a query for an overview. Its result is adopted, and then passed to `done`. */
  query(done: (overview: Overview | Failure) => void): PendingCall {
    const finish = (overview: Overview | Failure): void => {
      if (!isError(overview)) this.adopt(overview)
      done(overview)
      this.parts.changed()
    }

    const until = performance.now() + this.parts.timeout
    // The last two arguments receive the result and the failure. Both go to `finish`.
    return new PendingCall(overviewQuery, until, (overview) => finish(overview as Overview), finish)
  }

  private adopt(overview: Overview): void {
    this.overviewAt = performance.now()

    // Overviews may arrive out of order, and an older one could bring a removed member back.
    if (overview.index < (this.newest?.index ?? 0)) return
    this.newest = overview
    this.parts.panel.adopt(overview)
  }

  /** Asks for a new overview if the last one is old, or if commands are waiting that may not be signed with it. */
  refreshIfDue(now: number): void {
    const { commandLane, queryLane } = this.parts
    const { overviewAt } = this
    const hasHadLateBatch = Math.max(commandLane.lateAt, queryLane.lateAt) > overviewAt
    const interval = hasHadLateBatch ? overviewWhileLateMs : overviewEveryMs
    const isOld = now - Math.max(overviewAt, this.refreshBeganAt) >= interval

    const areCommandsBlocked = commandLane.hasUnsent && !this.maySign(now)
    if (this.refreshCall !== undefined || !(isOld || areCommandsBlocked)) return

    this.refreshBeganAt = now
    this.refreshCall = this.query((overview) => {
      this.refreshCall = undefined
      // If no overview can be had, the waiting calls fail for the same reason. The exception is a timeout
      // (`no-leader`), because calls that began later still have time left.
      if (isError(overview) && overview.detail.code !== 'no-leader') this.parts.failWaiting(overview)
    })
    this.parts.send(this.refreshCall)
  }

  /**
   * Whether another batch of commands may be signed with the current overview.
   *
   * To recognize a repeated batch, the members remember its client. They remember only a limited number of clients, and
   * a faulty member can push this one out by having 100,000 batches applied. A forgotten client's batch is applied only
   * if it was signed with a recent overview. So a new overview is needed whenever this client may have been forgotten:
   *
   * - Since the overview arrived, the members have reported that they do not know a command's outcome.
   * - For `forgottenAfterMs`, there has been neither a new overview nor an agreed outcome.
   */
  maySign(now: number): boolean {
    const { agreedAt, missedAt } = this.parts.commandLane
    return this.overviewAt > missedAt && now - Math.max(this.overviewAt, agreedAt) < forgottenAfterMs
  }
}

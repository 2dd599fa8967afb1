import type { Index } from '../core/index.ts'
import type { Rules } from './log/levels.ts'
import type { CallIdentity, Operation } from './log/operations.ts'
import type { Outcome, Sessions } from './sessions.ts'
import { callDigestOf } from './system/call-digest.ts'
import type { Attempt } from './system/outcome-text.ts'
import type { SystemState } from './system/system-state.ts'

/** The parts of `MachineState` that deduplication uses. */
interface DeduplicationHost {
  readonly sessions: Sessions
  readonly system: SystemState
  /** The number of commands so far. */
  readonly commands: number
  readonly clock: number
  readonly rules: Rules
  /**
   * Counts a stored outcome or a refusal as one more command, in the log entry at `index`. Returns the outcome to report,
   * which is the given one unless the members have voted otherwise.
   */
  conclude(index: Index, outcome: Outcome): Outcome
}

/**
 * Lets a call take effect at most once, however often the log contains it. `MachineState` passes each call through
 * here. Three tables may already have its outcome, and are asked in this order:
 *
 * 1. The session of the member that proposed it, which covers that member's own retries.
 * 2. The record of its client, if it has one, which covers retries through other members.
 * 3. Its idempotency key, if it has one, which covers retries by the application.
 */
export class Deduplicator {
  private readonly host: DeduplicationHost
  private readonly isByzantine: boolean

  constructor(host: DeduplicationHost, isByzantine: boolean) {
    this.host = host
    this.isByzantine = isByzantine
  }

  /** Whether the command of this call would have to run: it has no outcome yet, and is not refused. */
  isNew({ session, sequence, lowest, key, client }: CallIdentity): boolean {
    const { sessions, system, commands } = this.host

    if (!sessions.admits(session, sequence, lowest)) return false
    if (client !== undefined && !system.clients.admits(client, commands)) return false
    return key === undefined || system.keys.admits(key)
  }

  /**
   * Returns the call's outcome, and calls `apply` to get it if the call `isNew`. Returns undefined if its session has
   * expired. `index` is that of its log entry, and `text` is its encoded command.
   */
  once(index: Index, call: CallIdentity, text: string, apply: () => Outcome): Outcome | undefined {
    const { sessions } = this.host
    const { session, sequence, lowest, key, client } = call
    if (key === undefined && client === undefined) return sessions.once(session, sequence, lowest, apply)

    return sessions.once(session, sequence, lowest, () => this.oncePerKeyAndClient(index, call, text, apply))
  }

  private oncePerKeyAndClient(index: Index, call: CallIdentity, text: string, apply: () => Outcome): Outcome {
    const { host } = this
    const { key, client } = call
    const { keys, clients } = host.system

    // The tables are nested: the client's record wraps the key, which wraps the command. Each calls the `apply` inside
    // it if the call is new to it, and `conclude` if it has the outcome already.
    const conclude = (outcome: Outcome): Outcome => host.conclude(index, outcome)
    const plain: Attempt = { apply, conclude }
    const keyed = key === undefined ? plain : { apply: () => keys.once(key, text, host, plain), conclude }
    if (client === undefined) return keyed.apply()

    // The digest lets `mayReport` tell the client's own call from one that was forged under its ID.
    const digest = this.isByzantine ? callDigestOf(call, text) : undefined
    return clients.once(client, host.commands, keyed, digest)
  }

  /**
   * Whether the outcome of an operation may be reported to its caller. A Byzantine member cannot use another member's
   * session, but it can use any client's ID. A client's outcome is therefore reported only if this member has verified
   * that it belongs to this very call.
   */
  mayReport(operation: Operation, outcome: Outcome | undefined): boolean {
    if (!this.isByzantine || outcome === undefined) return true
    if (operation.type !== 'command' || operation.client === undefined) return true
    return this.host.system.clients.isVerified(outcome)
  }
}

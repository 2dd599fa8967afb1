import type { Index } from '../../core/index.ts'
import type { Rules } from '../log/levels.ts'
import type { CallIdentity, Operation } from '../log/operations.ts'
import type { Outcome } from '../values/outcome.ts'
import type { Sessions } from './sessions.ts'
import { callDigestOf } from '../system/call-digest.ts'
import type { Attempt } from '../system/outcome-text.ts'
import type { SystemState } from '../system/system-state.ts'

/** The parts of the replicated state that deduplication uses. */
interface DeduplicationHost {
  readonly sessions: Sessions
  /** Holds the tables of clients and of idempotency keys. */
  readonly system: SystemState
  /** The number of commands so far. */
  readonly commands: number
  /** The replicated time, by which idempotency keys expire. */
  readonly clock: number
  /** The behaviors that all members have agreed on, some of which concern idempotency keys. */
  readonly rules: Rules
  /**
   * Called for a call that does not run, because it is refused or has a stored outcome. It counts the call as one more
   * command, in the log entry at `index`, and normally returns the given outcome. If the command with that number is
   * known to be rejected, from before a restart or by the members' vote, it returns that rejection instead.
   */
  conclude(index: Index, outcome: Outcome): Outcome
}

/**
 * Lets a call take effect at most once, however often it was retried and so appears in the log. Three tables may
 * already have its outcome, and are asked in this order:
 *
 * 1. The session of the member that proposed it, which covers that member's own retries. A member numbers its calls in
 *    `sequence`, and reports in `lowest` the oldest one that it still waits for.
 * 2. The record of its client, if it has one, which covers retries through other members.
 * 3. Its idempotency key, if it has one, which covers retries by the application.
 */
export class Deduplicator {
  private readonly host: DeduplicationHost
  /** Whether members may lie, as with the PBFT engine. */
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

  /**
   * Asks the second and third table about a call that is new to its session. With both a client and a key, the calls
   * nest as `clients.once` → `keys.once` → `apply`, and a table that has the outcome skips the rest.
   */
  private oncePerKeyAndClient(index: Index, call: CallIdentity, text: string, apply: () => Outcome): Outcome {
    const { host } = this
    const { key, client } = call
    const { keys, clients } = host.system

    const conclude = (outcome: Outcome): Outcome => host.conclude(index, outcome)

    // The key table runs the command itself. The client table goes through the key table first, if there is a key.
    const attemptForKeyTable: Attempt = { apply, conclude }
    const attemptForClientTable: Attempt =
      key === undefined ? attemptForKeyTable : { apply: () => keys.once(key, text, host, attemptForKeyTable), conclude }

    // Without a client, skip the client table, and do directly what it would do for a new call.
    if (client === undefined) return attemptForClientTable.apply()

    // A lying member could forge a call under this client's ID. The table tells the forged call from the real one by
    // their digests, which are hashes of the calls.
    const digest = this.isByzantine ? callDigestOf(call, text) : undefined
    return clients.once(client, host.commands, attemptForClientTable, digest)
  }

  /**
   * Whether the outcome of an operation may be reported to its caller. A lying member cannot use another member's
   * session, but it can use any client's ID. The outcome that is stored for a client may therefore belong to a forged
   * call, and is reported only if its digest has shown that it belongs to this very call.
   */
  mayReport(operation: Operation, outcome: Outcome | undefined): boolean {
    if (!this.isByzantine || outcome === undefined) return true
    if (operation.type !== 'command' || operation.client === undefined) return true
    return this.host.system.clients.isVerified(outcome)
  }
}

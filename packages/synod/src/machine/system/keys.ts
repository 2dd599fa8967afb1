/**
 * Idempotency keys, as part of the replicated state. A caller may give a command a key. If the cluster still remembers
 * that key, the command does not run again, and the caller gets the first outcome. A key's _retention_ is how long it
 * is remembered.
 *
 * Keys expire in one of two ways. Originally, each key has the retention that its proposer gave it. Once all members
 * run a newer release, the cluster turns on the rule `sharedKeyRetention`, and one retention applies to all keys.
 *
 * @module
 */
import type { Rules } from '../log/levels.ts'
import type { Outcome } from '../values/outcome.ts'
import { identityOf, matchesIdentity } from './command-identity.ts'
import { clockMax } from './limits.ts'
import { outcomeText, parseOutcome, type Attempt } from './outcome-text.ts'
import type { TimedRow } from './row-text.ts'
import type { TimedTable } from './timed-table.ts'

/** A command's idempotency key. */
export interface CommandKey {
  readonly name: string
  /** A hash of the request, by which a key that is reused for another command is noticed. */
  readonly fingerprint: number
  /**
   * The time at which the command was proposed, on the proposing member's clock. Stored keys expire by this time. It is
   * part of the key because not every command has a time in the log: those of an unversioned machine have none.
   */
  readonly time: number
  /** The proposer's setting, in milliseconds. It has no effect under the rule `sharedKeyRetention`. */
  readonly retention: number
}

/** The retention of all keys, under the rule `sharedKeyRetention`. */
export interface KeyRetention {
  /** In milliseconds. */
  readonly duration: number
  /** When the cluster first set a shared retention. All keys with a retention of their own were used before that. */
  readonly since: number
}

/** What a command's key needs to know of the cluster. */
interface Cluster {
  /** The replicated clock, in milliseconds. */
  readonly clock: number
  readonly rules: Rules
}

/** Storing a key removes up to this many expired ones. It is more than one, so that the table shrinks after a burst. */
const expiredPerCommand = 2
/**
 * The same number under `sharedKeyRetention`. It is higher, because lowering the retention expires many keys at once.
 */
const expiredPerCommandIfShared = 32

/**
 * Remembers the first outcome for each idempotency key. A rejection is remembered too. The caller was told that the
 * command will never be applied, so another attempt that is still in flight must not succeed.
 *
 * Each key is a row in one of two tables, which are ordered by the rows' `time`. For example, suppose that keys were
 * kept for 100 ms, until the cluster set a shared retention of 20 ms at time 90:
 *
 * | First use | Table | The row's `time` | The key expires at |
 * |---|---|---|---|
 * | 0 | `byExpiry` | 100 | 100, its own expiry |
 * | 80 | `byExpiry` | 180 | 110, one shared retention after the switch, because that is earlier |
 * | 95 | `byUse` | 95 | 115, one shared retention after its use |
 *
 * A row has two more fields:
 *
 * - `value` is the _identity_ of the command, a hash by which a reuse of the key for another command is noticed.
 * - `unchecked` is the command's outcome. Members leave this field out when they compare their states, because new code
 *   may change an outcome without a new version of the machine.
 */
export class Keys {
  /** The keys stored under `sharedKeyRetention`. A row's time is the key's first use. */
  readonly byUse: TimedTable
  /** The keys from before that rule. A row's time is the key's expiry. */
  readonly byExpiry: TimedTable
  /** Undefined until the cluster has set a shared retention. Until then, no key in `byUse` expires. */
  retention: KeyRetention | undefined
  private readonly lengthMax: number
  private readonly isByzantine: boolean

  constructor(newTable: () => TimedTable, lengthMax: number, isByzantine: boolean) {
    this.byUse = newTable()
    this.byExpiry = newTable()
    this.lengthMax = lengthMax
    this.isByzantine = isByzantine
  }

  get size(): number {
    return this.byUse.size + this.byExpiry.size
  }

  /** The total length of the texts (`pages`) in which the tables store their rows. It is limited to `lengthMax`. */
  get length(): number {
    return this.byUse.pages.length + this.byExpiry.pages.length
  }

  /** The checksum that members compare. */
  get sum(): number {
    return this.byUse.sum ^ this.byExpiry.sum
  }

  /** Sets the retention of all keys to `duration`. `time` is the cluster's clock. */
  retain(duration: number, time: number): void {
    this.retention = { duration, since: this.retention?.since ?? time }
  }

  /** Whether a command with this key would run: the key is unknown, and there is space for it. */
  admits(key: CommandKey): boolean {
    return this.rowOf(key) === undefined && this.hasSpaceAt(key.time)
  }

  /**
   * If the key is known, returns its first outcome. Otherwise runs the command with `attempt.apply`, and stores the
   * outcome under the key. Nothing changes if `attempt` throws.
   */
  once(key: CommandKey, command: string, { clock, rules }: Cluster, attempt: Attempt): Outcome {
    const { name, fingerprint, time: proposerTime } = key
    const known = this.rowOf(key)
    if (known !== undefined) {
      // A key may be repeated only with the same command.
      const isSame = matchesIdentity(known.value, fingerprint, command)
      return attempt.conclude(isSame ? parseOutcome(known.unchecked) : { type: 'refused', code: 'key-reused' })
    }

    if (!this.hasSpaceAt(proposerTime)) return attempt.conclude({ type: 'refused', code: 'too-many-keys' })

    const outcome = attempt.apply()
    this.removeExpired(proposerTime, rules.sharedKeyRetention ? expiredPerCommandIfShared : expiredPerCommand)

    // The retention counts from the later of the two clocks, so a proposer whose clock is behind does not shorten it.
    const usedAt = Math.max(proposerTime, clock)
    // A Byzantine proposer could lie about the fingerprint, so there each member hashes the command itself.
    const value = identityOf(fingerprint, command, this.isByzantine)
    const unchecked = outcomeText(outcome)

    if (rules.sharedKeyRetention) {
      // The other table may still have an expired row for this key.
      this.byExpiry.delete(name)
      this.byUse.put({ name, time: Math.min(usedAt, clockMax), value, unchecked })
    } else {
      this.byExpiry.put({ name, time: Math.min(usedAt + key.retention, clockMax), value, unchecked })
    }
    return outcome
  }

  private rowOf({ name, time }: CommandKey): TimedRow | undefined {
    return this.unexpired(this.byUse, name, time) ?? this.unexpired(this.byExpiry, name, time)
  }

  /** Full tables still have space if a key in them has expired, since that key can be removed. */
  private hasSpaceAt(now: number): boolean {
    return !this.isFull || this.firstTableWithExpiredKey(now) !== undefined
  }

  private get isFull(): boolean {
    return this.length >= this.lengthMax
  }

  /** When a row with this time expires. */
  private expiryIn(table: TimedTable, rowTime: number): number {
    const duration = this.retention?.duration ?? Infinity
    if (table === this.byUse) return rowTime + duration

    // A row of `byExpiry` expires at its own time, or earlier if the shared retention is shorter. The row does not say
    // when the key was first used. That was no later than `since`, so the shared retention is counted from there.
    return Math.min(rowTime, (this.retention?.since ?? 0) + duration)
  }

  private unexpired(table: TimedTable, name: string, now: number): TimedRow | undefined {
    const row = table.get(name)
    return row !== undefined && this.expiryIn(table, row.time) > now ? row : undefined
  }

  private hasExpiredKey(table: TimedTable, now: number): boolean {
    return table.size > 0 && this.expiryIn(table, table.firstTime) <= now
  }

  private firstTableWithExpiredKey(now: number): TimedTable | undefined {
    if (this.hasExpiredKey(this.byExpiry, now)) return this.byExpiry
    return this.hasExpiredKey(this.byUse, now) ? this.byUse : undefined
  }

  /** Removes up to `usualMax` expired keys, and more while the tables are full. */
  private removeExpired(now: number, usualMax: number): void {
    for (let count = 0; count < usualMax || this.isFull; count++) {
      const table = this.firstTableWithExpiredKey(now)
      if (table === undefined) return
      table.deleteFirst()
    }
  }
}

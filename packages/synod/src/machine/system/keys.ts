/**
 * Idempotency keys, as part of the replicated state. A caller may give a command a key. If the key was used within its
 * retention, the command does not run, and the caller gets the first outcome.
 *
 * Keys expire in one of two ways. Below cluster level 2, each key has the retention that its proposer gave it. From then
 * on the rule `sharedKeyRetention` is in force, and one retention applies to all keys.
 *
 * @module
 */
import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { Rules } from '../log/levels.ts'
import { canonicalText } from '../plain-value.ts'
import type { Outcome } from '../sessions.ts'
import { isRichText } from '../values.ts'
import { clockMax } from './limits.ts'
import { outcomeText, parseOutcome, type Attempt } from './outcome-text.ts'
import { hashOf } from './pages.ts'
import type { TimedRow, TimedTable } from './timed-table.ts'

/** A command's idempotency key. */
export interface CommandKey {
  readonly name: string
  /** A hash of the request, by which a key that is reused for another command is noticed. */
  readonly fingerprint: number
  /** The proposer's clock. A command of version 0 has no other time. */
  readonly time: number
  /** The proposer's setting, in milliseconds. It has no effect under the rule `sharedKeyRetention`. */
  readonly retention: number
}

/** The retention of all keys, under the rule `sharedKeyRetention`. */
export interface KeyRetention {
  /** In milliseconds. */
  readonly duration: number
  /** When the cluster first set a retention. All keys in `byExpiry` were used before that. */
  readonly since: number
}

/** What a command's key needs to know of the cluster. */
interface Cluster {
  readonly clock: number
  readonly rules: Rules
}

/** How many expired keys a new key removes. More than one, so that the table shrinks after a burst. */
const expiredPerCommand = 2
/** How many it removes under the rule `sharedKeyRetention`, where a lower retention lets most keys expire at once. */
const expiredPerCommandIfShared = 32

/**
 * Remembers the first outcome for each idempotency key. That includes a rejection, since an earlier attempt may still be
 * in flight when its caller is told that the command will never be applied.
 *
 * A row's `value` identifies the command, and `unchecked` has its outcome. Members do not compare the outcomes, because
 * a deployment may change them without a new version.
 */
export class Keys {
  /** A row has the time of the key's first use, so its expiry follows the retention. */
  readonly byUse: TimedTable
  /** The keys from before the rule `sharedKeyRetention`. A row has only the time of its expiry. */
  readonly byExpiry: TimedTable
  /** Until it is set, no key in `byUse` expires. */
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

  /** The space that counts toward `keysLength`. */
  get length(): number {
    return this.byUse.pages.length + this.byExpiry.pages.length
  }

  get sum(): number {
    return this.byUse.sum ^ this.byExpiry.sum
  }

  /** Sets the retention of all keys to `duration`. `time` is the cluster's clock. */
  retain(duration: number, time: number): void {
    this.retention = { duration, since: this.retention?.since ?? time }
  }

  /** Whether `once` would call `attempt.apply`. */
  admits(key: CommandKey): boolean {
    return this.rowOf(key) === undefined && this.hasSpaceAt(key.time)
  }

  /**
   * Returns the key's first outcome, or else applies the command and stores its outcome. Nothing changes if that
   * throws.
   */
  once(key: CommandKey, command: string, { clock, rules }: Cluster, attempt: Attempt): Outcome {
    const { name, fingerprint, time } = key
    const known = this.rowOf(key)
    if (known !== undefined) {
      // Compare the commands in the form that the row has. `#` marks a hash that the members have computed themselves.
      const isVerified = known.value.startsWith('#')
      const isSame = known.value === identityOf(fingerprint, command, isVerified)
      return attempt.conclude(isSame ? parseOutcome(known.unchecked) : { type: 'refused', code: 'key-reused' })
    }

    if (!this.hasSpaceAt(time)) return attempt.conclude({ type: 'refused', code: 'too-many-keys' })

    const outcome = attempt.apply()
    this.removeExpired(time, rules.sharedKeyRetention ? expiredPerCommandIfShared : expiredPerCommand)

    const usedAt = Math.max(time, clock)
    const value = identityOf(fingerprint, command, this.isByzantine)
    const unchecked = outcomeText(outcome)
    if (rules.sharedKeyRetention) {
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

  private hasSpaceAt(time: number): boolean {
    return !this.isFull || this.firstTableWithExpiredKey(time) !== undefined
  }

  private get isFull(): boolean {
    return this.length >= this.lengthMax
  }

  /** When a row with this time expires. */
  private expiryIn(table: TimedTable, rowTime: number): number {
    const duration = this.retention?.duration ?? Infinity
    if (table === this.byUse) return rowTime + duration

    // A row of `byExpiry` expires at its own time, or earlier under a shorter shared retention. Its first use is unknown,
    // so that retention counts from the latest possible one, which is `since`.
    return Math.min(rowTime, (this.retention?.since ?? 0) + duration)
  }

  private unexpired(table: TimedTable, name: string, time: number): TimedRow | undefined {
    const row = table.get(name)
    return row !== undefined && this.expiryIn(table, row.time) > time ? row : undefined
  }

  private hasExpired(table: TimedTable, time: number): boolean {
    return table.size > 0 && this.expiryIn(table, table.firstTime) <= time
  }

  private firstTableWithExpiredKey(time: number): TimedTable | undefined {
    if (this.hasExpired(this.byExpiry, time)) return this.byExpiry
    return this.hasExpired(this.byUse, time) ? this.byUse : undefined
  }

  /** Removes up to `usualMax` expired keys, and more while the tables are full. */
  private removeExpired(time: number, usualMax: number): void {
    for (let count = 0; count < usualMax || this.isFull; count++) {
      const table = this.firstTableWithExpiredKey(time)
      if (table === undefined) return
      table.deleteFirst()
    }
  }
}

/** Hashes an encoded request, whatever the order of its fields. Keys store the result, so it must never change. */
export function fingerprintOf(text: string): number {
  // A rich text is JSON behind a one-character mark.
  const sorted = canonicalText(JSON.parse(isRichText(text) ? text.slice(1) : text), 'command')

  // The top 26 bits of two hashes make an integer of 52 bits.
  const high = hashOf(1, sorted) >>> 6
  const low = hashOf(~sorted.length, sorted) >>> 6
  return high * 2 ** 26 + low
}

/**
 * Returns the text by which a key recognizes its command. A Byzantine member could send another command with a caller's
 * fingerprint, so with `isVerified`, members hash the command themselves.
 */
function identityOf(fingerprint: number, command: string, isVerified: boolean): string {
  // The hash is stored, and every release ignores white space around the command.
  return isVerified ? `#${sha256(encodeUtf8(command.trim())).slice(0, 32)}` : fingerprint.toString(32)
}

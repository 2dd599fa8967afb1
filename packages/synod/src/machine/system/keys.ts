import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { Outcome } from '../sessions.ts'
import { clockMax } from './limits.ts'
import { outcomeText, parseOutcome, type Attempt } from './outcome-text.ts'
import { hashOf } from './pages.ts'
import type { TimedTable } from './timed-table.ts'

/** A command's idempotency key. */
export interface CommandKey {
  readonly name: string
  /** The proposer's clock. A command of version 0 has no other time. */
  readonly time: number
  /** In milliseconds. It is in the log, so members with different settings stay the same. */
  readonly retention: number
}

/** More than one, so that the table shrinks after a burst. */
const expiredPerCommand = 2

/**
 * Remembers the first outcome for each idempotency key. That includes a rejection, since an earlier attempt may still be
 * in flight when its caller is told that the command will never be applied.
 *
 * Members do not compare the results, because a deployment may change them without a new version.
 */
export class Keys {
  readonly table: TimedTable
  private readonly lengthMax: number
  private readonly isByzantine: boolean

  constructor(table: TimedTable, lengthMax: number, isByzantine: boolean) {
    this.table = table
    this.lengthMax = lengthMax
    this.isByzantine = isByzantine
  }

  /** `clock` is the cluster's time. Nothing changes if `attempt` throws. */
  once({ name, time, retention }: CommandKey, command: string, clock: number, attempt: Attempt): Outcome {
    const { table } = this
    // The marks of a command are white space, and may differ between its attempts.
    const text = command.trim()
    const known = table.get(name)
    if (known !== undefined && known.time > time) {
      const isSame = known.value === fingerprintOf(text, known.value.startsWith('#'))
      return attempt.conclude(isSame ? parseOutcome(known.unchecked) : { type: 'refused', code: 'key-reused' })
    }
    if (this.isFull && table.firstTime > time) return attempt.conclude({ type: 'refused', code: 'too-many-keys' })
    const outcome = attempt.apply()
    for (let count = 0; table.firstTime <= time && (count < expiredPerCommand || this.isFull); count++)
      table.deleteFirst()
    const expiry = Math.min(Math.max(time, clock) + retention, clockMax)
    table.put({ name, time: expiry, value: fingerprintOf(text, this.isByzantine), unchecked: outcomeText(outcome) })
    return outcome
  }

  private get isFull(): boolean {
    return this.table.pages.length >= this.lengthMax
  }
}

/** A Byzantine member could find another command with the same simple hash, and have its result returned to a caller. */
function fingerprintOf(text: string, isCryptographic: boolean): string {
  if (isCryptographic) return `#${sha256(encodeUtf8(text)).slice(0, 32)}`
  return (hashOf(1, text) >>> 2).toString(32) + (hashOf(~text.length, text) >>> 2).toString(32)
}

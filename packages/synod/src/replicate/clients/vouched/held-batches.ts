import type { Command } from '../../../core/index.ts'
import { retryMs, type Alarm } from '../../base/alarm.ts'
import type { LocalMember } from '../../base/local-member.ts'

/** A shorter batch is never held, because a second copy costs little. */
const heldLengthMin = 64 * 1024

/**
 * A batch is held for at most one millisecond for this many of its bytes, plus `holdTimeouts` election timeouts.
 * That is about as long as PBFT's backups may take to replace a primary that does not order the entry.
 */
const bytesPerMs = 300
const holdTimeouts = 2

/**
 * A batch is recognized by this many characters at its start, which include its signature or nonce. A faulty member can
 * put them into another entry, but could as well put the whole batch into an entry that all members skip.
 */
const markLength = 64

interface Hold {
  /** The entry that contains the batch. */
  readonly entry: Command
  readonly until: number
  readonly release: () => void
}

/**
 * Keeps a member from proposing a client's large batch while a log entry with that batch is already on its way. Every
 * copy would be sent to all members and stored by them, and would delay the other commands.
 *
 * That entry may come from a faulty member, and may never be applied. So a hold has a time limit, and also ends as soon
 * as its entry is applied, skipped or replaced by the member's next one.
 */
export class HeldBatches {
  private readonly local: Pick<LocalMember, 'alarm' | 'now' | 'electionTimeout' | 'unappliedEntries'>
  private readonly alarm: Alarm
  private readonly holds = new Set<Hold>()

  constructor(local: HeldBatches['local']) {
    this.local = local
    this.alarm = local.alarm(() => this.releaseEnded())
  }

  /** Returns true if the batch is on its way, and then calls `release` when the hold has ended. */
  tryHold(text: string, release: () => void): boolean {
    if (text.length < heldLengthMin) return false

    const { local } = this
    const mark = Buffer.from(text.slice(0, markLength))
    const entry = local.unappliedEntries().find(({ bytes }) => bytes.length >= text.length && contains(bytes, mark))
    if (entry === undefined) return false

    // The limit depends on the batch and not on the entry, which a faulty member could pad.
    const holdMs = Buffer.byteLength(text) / bytesPerMs + holdTimeouts * local.electionTimeout
    this.holds.add({ entry, until: local.now() + holdMs, release })
    this.alarm.after(retryMs)
    return true
  }

  private releaseEnded(): void {
    const now = this.local.now()
    const unapplied = this.local.unappliedEntries()

    for (const hold of this.holds) {
      const { origin, sequence } = hold.entry
      const isOnItsWay = unapplied.some((entry) => entry.origin === origin && entry.sequence === sequence)
      if (isOnItsWay && now < hold.until) continue

      this.holds.delete(hold)
      hold.release()
    }
    if (this.holds.size > 0) this.alarm.after(retryMs)
  }
}

function contains(bytes: Uint8Array, part: Buffer): boolean {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(part)
}

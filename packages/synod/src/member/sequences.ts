import { assert } from '../core/index.ts'

const perEpoch = 2 ** 32
/** A run begins within this distance from the start of its epoch, and reserves the next one this far from its end. */
const margin = 2 ** 30
/**
 * The simulator's faulty PBFT members number their forged commands from here on, so such a number is no sign of a
 * forgotten run. A real member would get there only after 262,144 startups.
 */
const forgedFrom = 2 ** 50

export function epochOf(sequence: number): number {
  return Math.floor(sequence / perEpoch)
}

/**
 * Numbers a member's commands and requests. The numbers are divided into epochs of 2³². Each run of the process has its
 * own epoch, which is recorded on disk, so no number is ever used twice.
 *
 * An older copy of the data directory repeats an epoch. A run therefore begins at a random number within its epoch,
 * which lets it recognize the commands of the run that it has forgotten.
 */
export class Sequences {
  /** The first number of this run. */
  first = 0
  private next = 0
  /** The numbers below this one belong to epochs that are recorded on disk. */
  private limit = perEpoch
  /** Using this number reserves the next epoch. */
  private reserveAt = perEpoch - margin
  private readonly reserve: (epoch: number, done: () => void) => void

  /** `reserve` durably records that an epoch is in use. It is called when a long run is about to exhaust its own. */
  constructor(reserve: (epoch: number, done: () => void) => void) {
    this.reserve = reserve
  }

  /** `random` is in [0, 1). */
  begin(epoch: number, random: number): void {
    this.first = epoch * perEpoch + Math.floor(random * margin)
    this.next = this.first
    this.limit = (epoch + 1) * perEpoch
    this.reserveAt = this.limit - margin
  }

  /** Returns the next sequence number. */
  take(): number {
    return this.use(this.next++)
  }

  /** Returns the ID of this run's nth request of a kind that is counted separately. No other run has used it. */
  requestId(n: number): number {
    return this.use(this.first + n)
  }

  /** Returns the number unchanged. Near the end of an epoch, it first begins to reserve the next one. */
  private use(number: number): number {
    if (number === this.reserveAt) {
      this.reserveAt += perEpoch
      this.reserve(epochOf(this.limit), () => {
        this.limit += perEpoch
      })
    }

    assert(number < this.limit, 'a sequence number belongs to an epoch that is recorded on disk')
    return number
  }

  /**
   * Whether neither this run nor one with an earlier epoch has used the number. A command of this member with such a
   * number comes from a run that the directory has forgotten.
   */
  isForeign(sequence: number): boolean {
    if (sequence >= forgedFrom && this.next < forgedFrom) return false

    const isNotUsedYet = sequence >= this.next
    const isBeforeThisRun = sequence < this.first && epochOf(sequence) === epochOf(this.first)
    return isNotUsedYet || isBeforeThisRun
  }
}

import { assert } from '../../core/index.ts'

/** Sequence numbers are divided into blocks of this size, called epochs. */
const numbersPerEpoch = 2 ** 32
/** An incarnation's first number lies at most this far into its epoch. */
const startOffsetMax = 2 ** 30
/** The next epoch is reserved when this many numbers are left in the current one. */
const reserveMargin = 2 ** 30
/**
 * The simulator's Byzantine members forge batches with numbers from here on. A real member would get this far only
 * after 262,144 starts.
 */
const firstForgedNumber = 2 ** 50

export function epochOf(sequence: number): number {
  return Math.floor(sequence / numbersPerEpoch)
}

/**
 * Hands out the numbers of a member's batches and requests. No number may be used twice, even after a restart. Each
 * incarnation therefore takes its numbers from a new epoch, which is first recorded on disk.
 *
 * If the data directory is replaced by an older copy, it forgets the latest incarnations, and an epoch is used again.
 * For that case, each incarnation begins at a random point in its epoch. When the member later meets a batch from a
 * forgotten incarnation, it can tell that the number is not one of its own (`isForeign`).
 */
export class Sequences {
  /** The first number of this incarnation. */
  first = 0
  private next = 0
  /** The end of the last epoch that is recorded on disk. Only numbers below it may be used. */
  private limit = numbersPerEpoch
  /** When this number is used, it is time to reserve the next epoch. */
  private reserveAt = numbersPerEpoch - reserveMargin
  private readonly reserve: (epoch: number, done: () => void) => void

  /**
   * `reserve` must record on disk that an epoch is in use. It is called when a long incarnation needs a further epoch.
   */
  constructor(reserve: (epoch: number, done: () => void) => void) {
    this.reserve = reserve
  }

  /** Starts an incarnation in an epoch that is already recorded. `random`, in [0, 1), picks the starting point. */
  begin(epoch: number, random: number): void {
    this.first = epoch * numbersPerEpoch + Math.floor(random * startOffsetMax)
    this.next = this.first
    this.limit = (epoch + 1) * numbersPerEpoch
    this.reserveAt = this.limit - reserveMargin
  }

  /** Returns the next sequence number. */
  take(): number {
    const sequence = this.next++
    this.ensureReserved(sequence)
    return sequence
  }

  /**
   * Returns the ID of this incarnation's nth read request. The caller counts its requests itself, and this method moves
   * that count into the incarnation's range of numbers, so that a late response to an earlier incarnation matches no
   * current request.
   *
   * `take` counts up from `first` too, so an ID may equal a number from `take`. The two must never be compared.
   */
  requestId(n: number): number {
    const id = this.first + n
    this.ensureReserved(id)
    return id
  }

  /** Asserts that the number may be used. Well before the epoch ends, it begins to reserve the next one. */
  private ensureReserved(number: number): void {
    if (number === this.reserveAt) {
      this.reserveAt += numbersPerEpoch
      this.reserve(epochOf(this.limit), () => {
        this.limit += numbersPerEpoch
      })
    }

    assert(number < this.limit, 'a sequence number belongs to an epoch that is recorded on disk')
  }

  /**
   * Whether this member, as far as it remembers, cannot have handed out the number. If one of its own batches has such
   * a number, the batch comes from an incarnation that the data directory has forgotten.
   *
   *     | earlier epochs       | this incarnation's epoch, below `first` | from `first`, below `next` | from `next` on |
   *     | earlier incarnations | foreign                                 | this incarnation           | foreign        |
   */
  isForeign(sequence: number): boolean {
    // A forged batch says nothing about the data directory, and must not make it look like an older copy.
    const isForged = sequence >= firstForgedNumber && this.next < firstForgedNumber
    if (isForged) return false

    const isNotUsedYet = sequence >= this.next
    const isBeforeThisIncarnation = sequence < this.first && epochOf(sequence) === epochOf(this.first)
    return isNotUsedYet || isBeforeThisIncarnation
  }
}

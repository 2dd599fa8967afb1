import { DoubleSha256 } from '../chain/double-sha256.ts'
import { assert, isSameBytes, present, type Milliseconds, type Mines, type TimerName } from '../core/index.ts'
import { startTimeout } from '../platform/index.ts'

export interface HashSearchOptions {
  /**
   * Called when the current search has found a nonce, and never from within `mine`. It receives the timer name that was
   * passed to `mine`, because the protocol is told of a solution as if that timer had fired.
   */
  readonly found: (timer: TimerName) => void
  /** How many hashes it tries in a second. Default: as many as it can. */
  readonly hashRate?: number | undefined
}

/** The search for a nonce with which the header's hash is at most the target. */
interface Search {
  /** The name to pass to `found`. */
  readonly timer: TimerName
  readonly header: Uint8Array
  readonly target: bigint
  /** The target as eight 32-bit words, the form in which hashes are computed, so that comparing them is fast. */
  readonly targetWords: Uint32Array
  /** The next nonce to try, or the solution once `solved` is set. */
  nonce: number
  solved: boolean
}

/** The longest time for which the search may block the event loop, and so delay messages. */
const sliceMax: Milliseconds = 5
/** How long the search rests between two slices if its rate is limited. */
const restMax: Milliseconds = 20
/** How many hashes are tried between two readings of the clock. They take a fraction of a millisecond. */
const hashesPerBatch = 100
/** A slice that starts late, because the process was busy, catches up on at most this much time. */
const creditedTimeMax: Milliseconds = 10 * restMax
/** A nonce has 32 bits. */
const nonceCount = 2 ** 32

/**
 * Searches for a proof of work by trying one nonce after the other. `runParticipant` gives this object to proof-of-work
 * protocols, which call `mine`.
 *
 * The search runs on the main thread, so it works in slices of at most 5 ms, between which the process handles its
 * messages and timers. Without a `hashRate`, one slice follows the other at once. With a `hashRate`, the search rests
 * between slices, and each slice tries as many hashes as the rate allows for the time since the previous slice.
 */
export class HashSearch implements Mines {
  private readonly options: HashSearchOptions
  private readonly hasher = new DoubleSha256()
  private search: Search | undefined
  private isSliceScheduled = false
  /** Whether `begin` has been called. */
  private hasBegun = false
  private closed = false
  /** When the last slice began. With a limited rate, the time since then decides how many hashes the next may try. */
  private lastSliceAt: Milliseconds = 0

  constructor(options: HashSearchOptions) {
    this.options = options
  }

  /** Allows the search to run. Until then, `mine` only remembers what to search for. */
  begin(): void {
    this.hasBegun = true
    this.scheduleFirstSlice()
  }

  /** Replaces the current search with one for this header and target. */
  mine(timer: TimerName, header: Uint8Array, target: bigint): void {
    const { search } = this
    // If the request has not changed, the search continues where it is, so that no nonce is tried twice.
    if (search !== undefined && search.target === target && isSameBytes(search.header, header)) return

    this.search = { timer, header: header.slice(), target, targetWords: wordsOf(target), nonce: 0, solved: false }
    this.hasher.header(header)
    this.scheduleFirstSlice()
  }

  /** Returns the solution. Call it only after `found`, with the header and target of that search. */
  minedNonce(header: Uint8Array, target: bigint): number {
    const search = present(this.search, 'a search has found a nonce')
    assert(
      search.solved && search.target === target && isSameBytes(search.header, header),
      'the nonce is for this header',
    )
    return search.nonce
  }

  close(): void {
    this.closed = true
  }

  /** Starts the series of slices, unless it is running already or may not run. */
  private scheduleFirstSlice(): void {
    if (this.isSliceScheduled || this.closed || !this.hasBegun) return

    this.isSliceScheduled = true
    this.lastSliceAt = performance.now()
    this.scheduleSlice()
  }

  private scheduleSlice(): void {
    if (this.options.hashRate === undefined) setImmediate(() => this.runSlice())
    else startTimeout(() => this.runSlice(), restMax)
  }

  private runSlice(): void {
    const { search, options } = this
    this.isSliceScheduled = false
    // With nothing left to search for, no further slice is scheduled. The next `mine` starts them again.
    if (this.closed || search === undefined || search.solved || search.nonce >= nonceCount) return

    const beganAt = performance.now()
    let hashesLeft = this.hashesAllowedAt(beganAt)
    this.lastSliceAt = beganAt

    while (hashesLeft > 0 && search.nonce < nonceCount && performance.now() < beganAt + sliceMax) {
      const isSolved = this.tryNonces(search, Math.min(hashesPerBatch, Math.ceil(hashesLeft)))
      if (isSolved) {
        options.found(search.timer)
        return
      }
      hashesLeft -= hashesPerBatch
    }

    this.isSliceScheduled = true
    this.scheduleSlice()
  }

  /** How many hashes a slice that begins at this time may try. Without a `hashRate`, only its duration limits it. */
  private hashesAllowedAt(now: Milliseconds): number {
    const { hashRate = Infinity } = this.options
    const creditedTime = Math.min(now - this.lastSliceAt, creditedTimeMax)
    return (hashRate * creditedTime) / 1000
  }

  /** Tries the next `count` nonces. Returns true if one is a solution, which `search.nonce` then holds. */
  private tryNonces(search: Search, count: number): boolean {
    const { hasher } = this
    const end = Math.min(nonceCount, search.nonce + count)
    for (; search.nonce < end; search.nonce++) {
      hasher.nonce(search.nonce)
      search.solved = isAtMost(hasher.hash, search.targetWords)
      if (search.solved) return true
    }
    return false
  }
}

/** Splits a 256-bit target into eight words of 32 bits. The highest comes first, as in the hash. */
function wordsOf(target: bigint): Uint32Array {
  return Uint32Array.from({ length: 8 }, (_, i) => Number((target >> BigInt(32 * (7 - i))) & 0xffff_ffffn))
}

/** Compares two 256-bit numbers word by word. The hash's words are signed, so `>>> 0` reads them as unsigned. */
function isAtMost(hash: Int32Array, target: Uint32Array): boolean {
  for (let i = 0; i < 8; i++) {
    const hashWord = (hash[i] ?? 0) >>> 0
    const targetWord = target[i] ?? 0
    if (hashWord !== targetWord) return hashWord < targetWord
  }
  return true
}

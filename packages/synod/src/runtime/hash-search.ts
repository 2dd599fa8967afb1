import { DoubleSha256 } from '../chain/double-sha256.ts'
import { assert, isSameBytes, present, type Milliseconds, type Mines, type TimerName } from '../core/index.ts'
import { startTimeout } from '../platform/index.ts'

export interface HashSearchOptions {
  /** Called in its own tick when the current search has found a nonce. It gets the name that was passed to `mine`. */
  readonly found: (timer: TimerName) => void
  /** How many hashes it tries in a second. Default: as many as it can. */
  readonly hashRate?: number | undefined
}

/** The search for a nonce with which the header's hash is at most the target. */
interface Search {
  /** The protocol learns of a solution as if its timer with this name had fired. */
  readonly timer: TimerName
  readonly header: Uint8Array
  readonly target: bigint
  /** The target as the eight words of a hash. */
  readonly limit: Uint32Array
  /** The next nonce to try, or the solution once `solved` is set. */
  nonce: number
  solved: boolean
}

/** The longest time for which the search may block the event loop, and so delay messages. */
const sliceMax: Milliseconds = 5
/** How long the search rests between two slices if its rate is limited. */
const restMax: Milliseconds = 20
/** How many hashes are tried between two readings of the clock. They take a fraction of a millisecond. */
const batch = 100
/** With a limited rate, a late slice makes up for at most this much time. */
const creditedTimeMax: Milliseconds = 10 * restMax
/** A nonce has 32 bits. */
const nonceCount = 2 ** 32

/**
 * Searches for proofs of work by trying one nonce after the other, in short slices. So messages and timers of the same
 * process wait for 5 ms at most. `runParticipant` gives it to proof-of-work protocols, which call `mine`.
 */
export class HashSearch implements Mines {
  private readonly options: HashSearchOptions
  private readonly hasher = new DoubleSha256()
  private search: Search | undefined
  private isSliceScheduled = false
  private begun = false
  private closed = false
  /** When the last slice began. With a limited rate, the time since then decides how many hashes the next may try. */
  private lastSliceAt: Milliseconds = 0

  constructor(options: HashSearchOptions) {
    this.options = options
  }

  /** Nothing is found before this call. */
  begin(): void {
    this.begun = true
    this.startSearching()
  }

  /** Replaces the current search with one for this header and target. */
  mine(timer: TimerName, header: Uint8Array, target: bigint): void {
    const { search } = this
    // The same search continues where it is, so that no nonce is tried twice.
    if (search !== undefined && search.target === target && isSameBytes(search.header, header)) return

    this.search = { timer, header: header.slice(), target, limit: wordsOf(target), nonce: 0, solved: false }
    this.hasher.header(header)
    this.startSearching()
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

  private startSearching(): void {
    if (this.isSliceScheduled || this.closed || !this.begun) return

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
    // If every nonce was tried, or one was found, the search waits for another header.
    if (this.closed || search === undefined || search.solved || search.nonce >= nonceCount) return

    const beganAt = performance.now()
    const { hashRate = Infinity } = options
    const creditedTime = Math.min(beganAt - this.lastSliceAt, creditedTimeMax)
    let hashesLeft = (hashRate * creditedTime) / 1000
    this.lastSliceAt = beganAt

    while (hashesLeft > 0 && search.nonce < nonceCount && performance.now() < beganAt + sliceMax) {
      const isSolved = this.tryNonces(search, Math.min(batch, Math.ceil(hashesLeft)))
      if (isSolved) {
        options.found(search.timer)
        return
      }
      hashesLeft -= batch
    }

    this.isSliceScheduled = true
    this.scheduleSlice()
  }

  /** Tries the next `count` nonces. Returns true if one is a solution, which `search.nonce` then holds. */
  private tryNonces(search: Search, count: number): boolean {
    const { hasher } = this
    const end = Math.min(nonceCount, search.nonce + count)
    for (; search.nonce < end; search.nonce++) {
      hasher.nonce(search.nonce)
      search.solved = isAtMost(hasher.hash, search.limit)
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
function isAtMost(hash: Int32Array, limit: Uint32Array): boolean {
  for (let i = 0; i < 8; i++) {
    const hashWord = (hash[i] ?? 0) >>> 0
    const limitWord = limit[i] ?? 0
    if (hashWord !== limitWord) return hashWord < limitWord
  }
  return true
}

import { present } from '../../core/index.ts'
import { zeros } from '../memory.ts'

/** The usual length of a chunk, in 32-bit words. */
const chunkWords = 1 << 16

/** The words of an entry apart from its state: its length twice, and its index. */
const entryOverhead = 3

/** Released chunks are removed from the list once there are this many. */
const releasedChunksMax = 64

/** A part of the queue. The words from `from` to `to` are in use. */
interface Chunk {
  readonly words: Int32Array
  from: number
  to: number
}

/**
 * The states that a search has found but not yet explored: a queue for breadth-first search, or a stack for depth-first
 * search. A state is an array of integers. There may be tens of millions, so they are packed into large arrays, called
 * chunks, as entries of this form:
 *
 * ```text
 * length | the state's index | the state without its trailing zeros (`length` words) | length
 * ```
 *
 * The length is at both ends, so that entries can be read from the front and from the back.
 */
export class Pending {
  private readonly chunks: Chunk[] = []
  /** The index of the first chunk in use. `shift` has emptied and released those before it. */
  private first = 0
  /** The memory of a released chunk, kept for reuse. */
  private spare: Int32Array | undefined
  private count = 0

  get size(): number {
    return this.count
  }

  /**
   * Adds a state, which is the part of `state` from `from` up to `to`. `index` is its number among the visited states.
   */
  push(state: Int32Array, index: number, from: number = 0, to: number = state.length): void {
    let length = to - from
    while (length > 0 && state[from + length - 1] === 0) length--

    const chunk = this.chunkWithSpace(length + entryOverhead)
    const { words } = chunk
    let at = chunk.to
    words[at++] = length
    words[at++] = index
    for (let i = 0; i < length; i++) words[at++] = state[from + i] ?? 0
    words[at++] = length
    chunk.to = at
    this.count++
  }

  /** Removes the oldest state, copies it into `state`, which must be long enough, and returns its index. */
  shift(state: Int32Array): number {
    const chunk = present(this.chunks[this.first], 'the queue must not be empty')
    const length = chunk.words[chunk.from] ?? 0
    const index = readEntry(chunk.words, chunk.from, length, state)
    chunk.from += length + entryOverhead
    this.count--
    if (chunk.from === chunk.to) this.releaseFirstChunk()
    return index
  }

  /** Like `shift`, for the newest state. */
  pop(state: Int32Array): number {
    const last = present(this.chunks.at(-1), 'the queue must not be empty')
    // `reserve` may have added a chunk that was never used.
    if (last.from === last.to) this.chunks.pop()

    const chunk = present(this.chunks.at(-1), 'the queue must not be empty')
    const length = chunk.words[chunk.to - 1] ?? 0
    chunk.to -= length + entryOverhead
    const index = readEntry(chunk.words, chunk.to, length, state)
    this.count--
    if (chunk.from === chunk.to) this.chunks.pop()
    return index
  }

  /**
   * Reserves memory for `states` more states with `wordCount` words in total. Throws `OutOfMemory` without losing any
   * entry.
   */
  reserve(wordCount: number, states: number): void {
    this.chunkWithSpace(wordCount + entryOverhead * states)
  }

  /**
   * Returns a chunk with space for this many more words: the last one, or else a new one. If the last chunk is empty
   * but too small, the new one replaces it, so that there is never an empty chunk in the middle.
   */
  private chunkWithSpace(wordCount: number): Chunk {
    const last = this.chunks.at(-1)
    if (last !== undefined && last.to + wordCount <= last.words.length) return last

    const chunk = { words: this.allocate(wordCount), from: 0, to: 0 }
    if (last !== undefined && last.from === last.to) this.chunks.pop()
    this.chunks.push(chunk)
    return chunk
  }

  /** Reuses the spare chunk if possible, which reduces garbage collection. */
  private allocate(wordCount: number): Int32Array {
    const { spare } = this
    if (wordCount > chunkWords || spare === undefined) return zeros(Math.max(chunkWords, wordCount))
    this.spare = undefined
    return spare
  }

  /** Releases the first chunk, and keeps its memory as the spare if it has the usual size. */
  private releaseFirstChunk(): void {
    const words = this.chunks[this.first]?.words
    if (words?.length === chunkWords) this.spare = words
    this.first++

    // Removing chunks from the list moves all the others, so that waits until many, or all, have been released.
    if (this.first < releasedChunksMax && this.first < this.chunks.length) return

    this.chunks.splice(0, this.first)
    this.first = 0
  }
}

/** Copies the state of the entry at offset `at` into `state`, and returns the entry's index. */
function readEntry(words: Int32Array, at: number, length: number, state: Int32Array): number {
  // The state follows the two words with its length and its index.
  for (let i = 0; i < length; i++) state[i] = words[at + 2 + i] ?? 0
  for (let i = length; i < state.length; i++) state[i] = 0
  return words[at + 1] ?? 0
}

import { present } from '../../core/index.ts'
import { zeros } from '../memory.ts'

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
 * The states that remain to be expanded: a queue for breadth-first search, or a stack for depth-first search. There may
 * be tens of millions, so they are stored in typed arrays. Each entry is its length, its index, the state without
 * trailing zeros, and its length again, so that it can be read from either end.
 */
export class Pending {
  private readonly chunks: Chunk[] = []
  /** The index of the first chunk that has not been released. */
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
    const index = read(chunk.words, chunk.from, length, state)
    chunk.from += length + entryOverhead
    this.count--
    if (chunk.from === chunk.to) this.dropFirst()
    return index
  }

  /** Like `shift`, for the newest state. */
  pop(state: Int32Array): number {
    const last = present(this.chunks.at(-1), 'the queue must not be empty')
    // The last chunk may have been reserved but never used.
    if (last.from === last.to) this.chunks.pop()

    const chunk = present(this.chunks.at(-1), 'the queue must not be empty')
    const length = chunk.words[chunk.to - 1] ?? 0
    chunk.to -= length + entryOverhead
    const index = read(chunk.words, chunk.to, length, state)
    this.count--
    if (chunk.from === chunk.to) this.chunks.pop()
    return index
  }

  /**
   * Reserves memory for `states` more states with `words` words in total. Throws `OutOfMemory` without losing any
   * entry.
   */
  reserve(words: number, states: number): void {
    this.chunkWithSpace(words + entryOverhead * states)
  }

  /**
   * Returns the last chunk if it has space for this many more words. Otherwise it adds one, in place of an empty one.
   */
  private chunkWithSpace(words: number): Chunk {
    const last = this.chunks.at(-1)
    if (last !== undefined && last.to + words <= last.words.length) return last

    const chunk = { words: this.allocate(words), from: 0, to: 0 }
    if (last !== undefined && last.from === last.to) this.chunks.pop()
    this.chunks.push(chunk)
    return chunk
  }

  /** Reuses the spare chunk if possible, which reduces garbage collection. */
  private allocate(words: number): Int32Array {
    const { spare } = this
    if (words > chunkWords || spare === undefined) return zeros(Math.max(chunkWords, words))
    this.spare = undefined
    return spare
  }

  /** Releases the first chunk. Released chunks are removed from the list in batches. */
  private dropFirst(): void {
    const words = this.chunks[this.first]?.words
    if (words?.length === chunkWords) this.spare = words
    this.first++
    if (this.first < releasedChunksMax && this.first < this.chunks.length) return

    this.chunks.splice(0, this.first)
    this.first = 0
  }
}

/** Copies the state of the entry at offset `at` into `state`, and returns the entry's index. */
function read(words: Int32Array, at: number, length: number, state: Int32Array): number {
  for (let i = 0; i < length; i++) state[i] = words[at + 2 + i] ?? 0
  for (let i = length; i < state.length; i++) state[i] = 0
  return words[at + 1] ?? 0
}

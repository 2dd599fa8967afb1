import { createHash, type Hash } from 'node:crypto'
import { andThen, inSequence, type Eventual } from '../../platform/eventual.ts'
import { isInstance } from '../../core/index.ts'
import type { OpenChange } from '../../machine/index.ts'
import { settleEventually } from './job.ts'

interface Entry<Change> {
  readonly step: (change: Change) => unknown
  /** The result that the program has seen, or its hash if `isHashed`. */
  readonly seen: unknown
  readonly isHashed: boolean
}

/** Beyond about this many bytes of results, a transcript keeps only their hashes. */
const keptBytesMax = 32 * 2 ** 20

/** The steps that an interactive transaction has taken, with the results that its program has seen. */
export class Transcript<Change> {
  /** The number of steps, even after `discard`. */
  length = 0
  private entries: Entry<Change>[] = []
  private keptBytes = 0

  add(step: (change: Change) => unknown, result: unknown): void {
    // Results are rarely compared, so hashing them all would be a waste of time.
    this.keptBytes += sizeOf(result)
    const isHashed = this.keptBytes > keptBytesMax
    this.entries.push({ step, seen: isHashed ? hashOf(result) : result, isHashed })
    this.length++
  }

  /** Frees the steps of a transaction that was aborted. Its program may keep that for long. */
  discard(): void {
    this.entries = []
  }

  /** Takes the steps again, and returns whether each has had the same result. Even on the same state, it may not. */
  repeat({ change }: OpenChange, beginStep: (position: number) => void): Eventual<boolean> {
    const isSame = ({ step, seen, isHashed }: Entry<Change>, position: number): Eventual<boolean> => {
      beginStep(position)
      return andThen(
        settleEventually(() => step(change as Change)),
        (repeated) => {
          if ('error' in repeated) return false
          return hashOf(repeated.result) === (isHashed ? seen : hashOf(seen))
        },
      )
    }

    const verdicts = inSequence(this.entries, isSame, (verdict) => !verdict)
    return andThen(verdicts, (all) => all.at(-1) !== false)
  }
}

/** Estimates the memory of plain data, in bytes. */
function sizeOf(value: unknown): number {
  const overhead = 16
  if (typeof value === 'string' || isInstance(value, Uint8Array)) return overhead + value.length
  if (typeof value !== 'object' || value === null) return overhead

  let size = overhead
  for (const item of Array.isArray(value) ? value : Object.values(value)) size += sizeOf(item)
  return size
}

function hashOf(value: unknown): string {
  const hash = createHash('sha256')
  addTo(hash, value)
  return hash.digest('base64')
}

/** Each value begins with its type and its length, so that different data never gives the same bytes. */
function addTo(hash: Hash, value: unknown): void {
  if (isInstance(value, Uint8Array)) {
    hash.update(`bytes ${value.length} `).update(value)
  } else if (typeof value === 'object' && value !== null) {
    const items: readonly unknown[] = Array.isArray(value) ? value : Object.entries(value)
    hash.update(`list ${items.length} `)
    for (const item of items) addTo(hash, item)
  } else {
    const text = Object.is(value, -0) ? '-0' : String(value)
    hash.update(`${typeof value} ${text.length} ${text}`)
  }
}

import { encodeUtf8, type Checksum } from '../../core/index.ts'
import type { DigestSource } from '../contract/storage.ts'
import type { OwnDigest } from './digests.ts'

// A _digest_ is a checksum of the state, which members compare. It covers the state's snapshot. Some machines can write
// different snapshots of equal states. Their digest has a second checksum, of the state's _content_: a description of
// the state that does not depend on the snapshot's format.

/** A digest is computed in steps, so that it does not block the member. Each step reads this many characters. */
const lengthPerStep = 64 * 1024

/** The `sum` and `length` of the snapshot, and the checksum of the `content`. The caller adds the log index. */
type Computed = Omit<OwnDigest, 'index'>

/**
 * Reading the content visits an object once for each reference to it, so the content can be far longer than the
 * snapshot. Beyond about this many times the snapshot's length, we stop reading it, and its checksum is null.
 */
const contentPerSnapshotMax = 32

/** Computes the digest of an immutable state in small steps. */
export class DigestWork implements DigestSource {
  /** The paused computation. Each `next` hashes one text and yields its length, and the last one returns the digest. */
  private readonly steps: Generator<number, Computed>
  private readonly checksum: Checksum

  /**
   * `texts` yields the state's snapshot. `content` is given if the state needs the second checksum. It yields the
   * state's content, and finally returns whether it has covered the whole state.
   */
  constructor(texts: Iterator<string>, content: Iterator<string, boolean> | undefined, checksum: Checksum) {
    this.checksum = checksum
    this.steps = this.compute(texts, content)
  }

  /** Hashes about `lengthPerStep` more characters. Returns the digest if it is complete, and otherwise undefined. */
  step(): Computed | undefined {
    for (let read = 0; read < lengthPerStep;) {
      const next = this.steps.next()
      if (next.done === true) return next.value
      read += next.value
    }
    return undefined
  }

  /** Hashes the snapshot's texts, and then the state's content. Yields the length of each text that it has read. */
  private *compute(
    texts: Iterator<string>,
    content: Iterator<string, boolean> | undefined,
  ): Generator<number, Computed> {
    const digest = { sum: 0, length: 0 }
    for (let next = texts.next(); next.done !== true; next = texts.next()) {
      digest.sum = this.checksum(encodeUtf8(next.value), digest.sum)
      digest.length += next.value.length
      yield next.value.length
    }

    if (content === undefined) return digest

    // One step's length is added, so that a tiny snapshot does not make the limit tiny too.
    const lengthMax = contentPerSnapshotMax * (digest.length + lengthPerStep)
    const contentSum = yield* this.hashContent(content, lengthMax)
    return { ...digest, content: contentSum }
  }

  /** Returns the checksum, or null if the content is incomplete or too long. Yields the length of each text. */
  private *hashContent(content: Iterator<string, boolean>, lengthMax: number): Generator<number, number | null> {
    let sum = 0
    for (let left = lengthMax; left > 0;) {
      const next = content.next()
      if (next.done === true) {
        const isComplete = next.value
        return isComplete ? sum : null
      }

      sum = this.checksum(encodeUtf8(next.value), sum)
      left -= next.value.length
      yield next.value.length
    }
    return null
  }
}

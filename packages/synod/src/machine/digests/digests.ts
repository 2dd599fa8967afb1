/**
 * Members detect divergence by comparing _digests_, which are checksums of their states after the same log entry. Each
 * member computes its own and reports it through the log. This file has the schedule, the computation for an immutable
 * state, and the comparison.
 *
 * @module
 */
import { encodeUtf8, type Checksum } from '../../core/index.ts'
import { extraSumsDiffer, type ExtraSums } from './extra-sums.ts'
import type { Digest } from '../log/operations.ts'
import type { DigestSource } from '../storage.ts'

/** When members next compare their states, and the digests that they have reported. It is the same on every member. */
export interface DigestSchedule {
  /** The command count at which the next digest is due. */
  next: number
  /** The reports for the two newest indexes, in log order. */
  reports: readonly Digest[]
}

/** Maximum number of commands between two digests, unless the state is large. */
const commandsBetween = 1000
/**
 * A digest reads the whole state, so a large state is compared less often: at most once per `length / lengthPerCommand`
 * commands. For a state of a million characters, that is once in 10,000 commands.
 */
const lengthPerCommand = 100
/** A digest is computed in steps, so that it does not block the member. Each step reads this many characters. */
const lengthPerStep = 64 * 1024

/**
 * Returns whether a digest is due after this many commands, and if so advances the schedule. The interval doubles up to
 * `commandsBetween`, so the first digests come early, when most bugs show up.
 */
export function advanceIfDue(schedule: DigestSchedule, commands: number): boolean {
  if (commands < schedule.next) return false

  schedule.next = commands + Math.min(commands, commandsBetween)
  return true
}

/**
 * Records the digest that a member has reported for a log index. `commands` is the number of commands that the cluster
 * has applied so far.
 */
export function addReport(schedule: DigestSchedule, report: Digest, commands: number): void {
  const { reports } = schedule
  // Only a member's first report for an index counts. After a restart, it may compute a different digest there.
  if (reports.some(({ member, index }) => member === report.member && index === report.index)) return

  // Only the reports for the two newest indexes are kept, so a report for an older index is ignored.
  const indexes = [...new Set(reports.map(({ index }) => index))].toSorted((a, b) => b - a)
  const secondNewest = indexes[1]
  if (secondNewest !== undefined && report.index < secondNewest) return

  // The larger the state, the later the next digest is due.
  const isNewIndex = !indexes.includes(report.index)
  if (isNewIndex) schedule.next = Math.max(schedule.next, commands + Math.ceil(report.length / lengthPerCommand))

  const kept = isNewIndex ? [report.index, ...indexes].slice(0, 2) : indexes
  schedule.reports = [...reports.filter(({ index }) => kept.includes(index)), report]
}

/** A digest that this member has computed. */
export interface OwnDigest extends Omit<Digest, 'member' | 'details'> {
  /**
   * With a machine's own `snapshot` function, or with SQLite, two equal states can have different snapshots, and so
   * different values of `sum`. Such a state has this second checksum, of its content, which does not depend on the
   * snapshot's format. It is null if it could not be computed.
   */
  readonly content?: number | null
  /** Checksums of the parts of the state that `sum` omits. Only some storages have them. */
  readonly extra?: ExtraSums | undefined
}

type Computed = Omit<OwnDigest, 'index'>

/**
 * Reading the content visits an object once for each reference to it, so the content can be far longer than the
 * snapshot. The checksum of the content is given up beyond this multiple of the snapshot's length.
 */
const contentPerSnapshotMax = 32

/** Computes the digest of an immutable state in small steps. */
export class DigestWork implements DigestSource {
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

  /** Returns the digest once it is complete. */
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

/** The checksums of one state. */
export interface Sums {
  /** Of its snapshot. */
  readonly sum: number
  /** Of its content. */
  readonly content?: number | null | undefined
  /** Of the parts that `sum` omits. */
  readonly extra?: ExtraSums | undefined
}

/** Two states are equal if their snapshots or their contents are, and no extra checksum differs. */
export function isSame(a: Sums, b: Sums): boolean {
  if (extraSumsDiffer(a.extra, b.extra)) return false
  return a.sum === b.sum || (typeof a.content === 'number' && a.content === b.content)
}

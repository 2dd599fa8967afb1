import { encodeUtf8, type Checksum, type NodeId } from '../core/index.ts'
import { extraSumsDiffer, type ExtraSums } from './extra-sums.ts'
import type { ContentNote } from './notes.ts'
import type { Digest } from './operations.ts'
import type { DigestSource } from './storage.ts'

/** When members next compare their states, and the digests that they have reported. It is the same on every member. */
export interface DigestSchedule {
  /** The command count at which the next digest is due. */
  next: number
  /** The reports for the two newest indexes, in log order. */
  reports: readonly Digest[]
}

/** Maximum number of commands between two digests, unless the state is large. */
const commandsBetween = 1000
/** A digest's cost grows with the state, so on average only this many characters are compared per command. */
const lengthPerCommand = 100
/** Number of characters that one step reads. */
const lengthPerStep = 64 * 1024

/** Whether a digest is due after this command. The first ones come early, since most bugs show up quickly. */
export function isDue(schedule: DigestSchedule, commands: number): boolean {
  if (commands < schedule.next) return false
  schedule.next = commands + Math.min(commands, commandsBetween)
  return true
}

/**
 * Records a member's digest. Only its first report for an index counts, since a restart may compute a different one.
 */
export function addReport(schedule: DigestSchedule, report: Digest, commands: number): void {
  const { reports } = schedule
  if (reports.some(({ member, index }) => member === report.member && index === report.index)) return
  const known = [...new Set(reports.map(({ index }) => index))].toSorted((a, b) => b - a)
  if (known.length >= 2 && report.index < (known[1] ?? 0)) return
  if (!known.includes(report.index))
    schedule.next = Math.max(schedule.next, commands + Math.ceil(report.length / lengthPerCommand))
  const kept = known.includes(report.index) ? known : [report.index, ...known].slice(0, 2)
  schedule.reports = [...reports.filter(({ index }) => kept.includes(index)), report]
}

/** A digest that this member has computed. */
export interface OwnDigest extends Omit<Digest, 'member'> {
  /** As in a `ContentNote`. Only where equal states can have different sums: with an own `snapshot`, or with SQLite. */
  readonly content?: number | null
  readonly extra?: ExtraSums | undefined
}

/** `content` is null if a report has no content checksum, and undefined if it has one that is not known here. */
export type Report = Digest & Compared
type Sums = Omit<OwnDigest, 'index'>

/** A state with many references to the same objects is not worth inspecting beyond this multiple of its snapshot. */
const contentPerSnapshotMax = 32

/** Computes the digest of an immutable state in small steps. */
export class DigestWork implements DigestSource {
  private readonly steps: Generator<number, Sums>
  private readonly checksum: Checksum

  constructor(texts: Iterator<string>, content: Iterator<string, boolean> | undefined, checksum: Checksum) {
    this.checksum = checksum
    this.steps = this.compute(texts, content)
  }

  /** Returns the digest once it is complete. */
  step(): Sums | undefined {
    for (let read = 0; read < lengthPerStep;) {
      const next = this.steps.next()
      if (next.done === true) return next.value
      read += next.value
    }
    return undefined
  }

  /** Yields the length of each text that it has read. */
  private *compute(texts: Iterator<string>, content: Iterator<string, boolean> | undefined): Generator<number, Sums> {
    const digest = { sum: 0, length: 0 }
    for (let next = texts.next(); next.done !== true; next = texts.next()) {
      digest.sum = this.checksum(encodeUtf8(next.value), digest.sum)
      digest.length += next.value.length
      yield next.value.length
    }
    if (content === undefined) return digest
    let sum = 0
    for (let left = contentPerSnapshotMax * (digest.length + lengthPerStep); left > 0;) {
      const next = content.next()
      if (next.done === true) return { ...digest, content: next.value ? sum : null }
      sum = this.checksum(encodeUtf8(next.value), sum)
      left -= next.value.length
      yield next.value.length
    }
    return { ...digest, content: null }
  }
}

/** Reports of two indexes are kept, and a member that restarts may repeat both. */
const notesPerMember = 4

/** The newest content checksums of each member. Snapshots omit them, so that all releases write the same bytes. */
export class ContentSums {
  private readonly notes = new Map<NodeId, readonly ContentNote[]>()

  add(author: NodeId, note: ContentNote): void {
    this.notes.set(author, [...(this.notes.get(author) ?? []), note].slice(-notesPerMember))
  }

  /** Returns undefined if no note for this report is known. */
  noteFor({ member, index, sum }: Digest): ContentNote | undefined {
    return this.notes.get(member)?.find((note) => note.index === index && note.sum === sum)
  }
}

interface Compared {
  readonly sum: number
  readonly content?: number | null | undefined
  readonly extra?: ExtraSums | undefined
}

/** Two states are equal if their snapshots or their contents are, and no extra checksum differs. */
export function isSame(a: Compared, b: Compared): boolean {
  if (extraSumsDiffer(a.extra, b.extra)) return false
  return a.sum === b.sum || (typeof a.content === 'number' && a.content === b.content)
}

function isDifferent(a: Compared, b: Compared): boolean {
  return !isSame(a, b) && a.content !== undefined && b.content !== undefined
}

/**
 * Returns why this member must halt: its state differs from that of a majority of the voters, or no majority agrees.
 * `own` is the digest that it computed itself, possibly again after a restart. Without it, its report in the log is
 * used.
 */
export function findDifference(
  reports: readonly Report[],
  self: NodeId,
  own: OwnDigest | undefined,
  voters: readonly NodeId[],
): string | undefined {
  const isMajority = ({ length }: readonly unknown[]): boolean => 2 * length > voters.length
  for (const index of new Set(reports.map((report) => report.index))) {
    const reported = reports.filter((one) => one.index === index)
    const isFresh = own?.index === index
    const mine = isFresh ? { content: null, ...own } : reported.find(({ member }) => member === self)
    if (mine === undefined) continue
    const votes = reported.filter(({ member }) => voters.includes(member))
    const others = votes.filter((vote) => isDifferent(mine, vote))
    if (others.some((one) => isMajority(others.filter((other) => isSame(one, other)))))
      return `its state at index ${index} differs from the majority’s`
    const mayAgree = votes.some((one) => isMajority(votes.filter((other) => !isDifferent(one, other))))
    if (isFresh && !mayAgree && voters.length > 0 && votes.length === voters.length) return noMajorityAt(index)
  }
  return undefined
}

/** The result of `findDifference` that makes every member halt. */
export function noMajorityAt(index: number): string {
  return `no majority of the members has the same state at index ${index}`
}

/** How the reports for one index relate to this member's own digest. */
export interface Tally {
  /** The voters with the same state, including this member if it votes. */
  readonly same: readonly NodeId[]
  readonly different: readonly NodeId[]
  /** How this member's report in the log compares, if there is one. It may date from before a restart. */
  readonly logged: 'same' | 'different' | undefined
}

/** The arguments are those of `findDifference`. */
export function tallyOf(reports: readonly Report[], self: NodeId, own: OwnDigest, voters: readonly NodeId[]): Tally {
  const mine = { content: null, ...own }
  const compare = (member: NodeId): Tally['logged'] => {
    const report = reports.find((one) => one.member === member && one.index === own.index)
    if (report === undefined) return undefined
    if (isSame(mine, report)) return 'same'
    return isDifferent(mine, report) ? 'different' : undefined
  }
  return {
    same: voters.filter((voter) => voter === self || compare(voter) === 'same'),
    different: voters.filter((voter) => voter !== self && compare(voter) === 'different'),
    logged: compare(self),
  }
}

/**
 * Chooses among the _survivors_ of a cluster that has lost its quorum. The number of writes in a log says little,
 * because a deposed leader may have logged many that were never committed. So the logs are compared as in a Raft
 * election: by the term of the last entry, and then by its index.
 *
 * If the survivors are a majority of Raft's voters, and none is damaged, that log has every committed entry. With
 * fewer, no rule can be sure: a leader that none of them has heard of may have committed the entries of any of them.
 *
 * @module
 */
import { generationOf, isPlainObject, Malformed, present } from '../../core/index.ts'
import type { FaultModel, Index, LogEnd, LogSummary } from '../../core/index.ts'
import { firstDifference, wholeLogOf } from '../forks/decided-log.ts'
import type { Identity } from './directory.ts'
import type { Salvaged } from './salvage.ts'

/** What a choice needs to know about a stopped member. A backup of its directory stores this too. */
export interface Survivor extends LogEnd {
  readonly cluster: string
  /** Tells two clusters with the same ID apart, if the state machine records how it began. */
  readonly founding?: string | undefined
  readonly member: string
  /** The last index that is known to be committed. It is at most `index`. */
  readonly decided: Index
  /** Its spans also describe the undecided entries. */
  readonly summary: LogSummary
}

/** A data directory, or a backup. `survivor` is undefined if the end of its log is unknown. */
export interface Candidate {
  readonly path: string
  readonly survivor: Survivor | undefined
}

/** Which of several directories or backups a recovery has taken. */
export interface SurvivorChoice {
  /** The path of the one that was taken. */
  readonly chosen: string
  /** Says why, and where each log ends, in several lines for the operator. */
  readonly reason: string
  /** Describes the log entries that could not be compared. Acknowledged writes among them may be missing. */
  readonly warnings: readonly string[]
}

type Ranked = Survivor & { readonly path: string }

/** The term of a state that has outlasted its journal. Every entry has a higher one. */
const unknownTerm = 0

/**
 * Returns undefined if the engine's logs cannot be compared. `applied` is the index of a state that the state machine
 * has kept in its own files.
 */
export function survivorOf(
  { cluster, self }: Identity,
  { isByzantine }: FaultModel,
  log: Salvaged,
  applied: Index = 0,
): Survivor | undefined {
  // A faulty member could make up any end, even for a snapshot.
  const { end } = log
  if (end === undefined || isByzantine) return undefined

  // A damaged journal may record decisions about entries that it has lost.
  const decided = Math.max(Math.min(log.decided, end.index), applied)
  return { ...end, index: Math.max(end.index, decided), decided, cluster, member: self, summary: log.summary }
}

/** Reads the JSON that a backup has stored. Throws `Malformed`. */
export function parseSurvivor(json: string): Survivor {
  const value: unknown = JSON.parse(json)
  if (!isSurvivor(value)) throw new Malformed('the end of its log cannot be read')
  return value
}

function isSurvivor(value: unknown): value is Survivor {
  return (
    isPlainObject(value) &&
    ['cluster', 'member'].every((field) => typeof value[field] === 'string') &&
    ['term', 'index', 'decided', 'unordered'].every((field) => Number.isSafeInteger(value[field])) &&
    isPlainObject(value['summary']) &&
    Array.isArray(value['summary']['spans'])
  )
}

/** The result does not depend on the order of the candidates, because each new member may make the choice by itself. */
export function chooseSurvivor(candidates: readonly Candidate[]): SurvivorChoice | Error {
  const survivors: Ranked[] = []
  for (const { path, survivor } of candidates) {
    if (survivor === undefined) return new Error(incomparableText(path))
    survivors.push({ ...survivor, path })
  }

  const mixture = describeMixture(survivors)
  if (mixture !== undefined) return new Error(`${mixture}: name only the members of one cluster`)

  const ranked = survivors.toSorted(newestFirst)
  const fork = describeFork(ofLatestGeneration(ranked))
  if (fork !== undefined) return new Error(`${fork}. Keep both, and name only the members of one history`)

  const { chosen, why } = elect(ranked)
  const reason = [`Chose ${chosen.path}, because ${why}:`, ...ranked.map(describeEnd)].join('\n')
  return { chosen: chosen.path, reason, warnings: ranked.flatMap((survivor) => doubtsAbout(survivor, chosen)) }
}

function incomparableText(path: string): string {
  return (
    `${path} cannot be compared with the others. That needs the directory of a Raft or Multi-Paxos member, or a ` +
    'backup that was written from one by a release after 0.5.0. Leave it out, or name it alone'
  )
}

/** Returns undefined unless two of the survivors are known to be from different clusters. */
function describeMixture(survivors: readonly Ranked[]): string | undefined {
  for (const one of survivors) {
    for (const other of survivors) {
      if (one.cluster !== other.cluster)
        return `${one.path} is from cluster ${one.cluster}, but ${other.path} is from cluster ${other.cluster}`
      if (one.founding !== undefined && other.founding !== undefined && one.founding !== other.founding)
        return `${one.path} and ${other.path} are from two clusters that were founded with the same ID`
    }
  }
  return undefined
}

/** No election can choose between two histories, because both may have acknowledged writes. */
function describeFork(survivors: readonly Ranked[]): string | undefined {
  for (const one of survivors) {
    const other = survivors.find(({ summary }) => firstDifference(one.summary, summary) !== undefined)
    if (other !== undefined) return `the history has forked: ${one.path} has committed other entries than ${other.path}`
  }
  return undefined
}

/** A recovery from a reverted majority has given up the end of the earlier generation, even what was committed. */
function ofLatestGeneration(survivors: readonly Ranked[]): Ranked[] {
  const latest = Math.max(...survivors.map(({ term }) => generationOf(term)))
  return survivors.filter(({ term }) => term === unknownTerm || generationOf(term) === latest)
}

function newestFirst(a: Ranked, b: Ranked): number {
  // Any fixed order will do for logs that end alike.
  const byMember = Number(a.member > b.member) - Number(a.member < b.member)
  return b.term - a.term || b.index - a.index || b.unordered - a.unordered || byMember
}

/** `ranked` is in the order of `newestFirst`. */
function elect(ranked: readonly Ranked[]): { readonly chosen: Ranked; readonly why: string } {
  const newest = present(ranked[0], 'there is a survivor')

  const current = ofLatestGeneration(ranked)
  const committed = Math.max(...current.map(({ decided }) => decided))
  const witness = present(
    current.find(({ decided }) => decided === committed),
    'a survivor has the highest commit index',
  )

  // What is known to be committed comes first. Without its term, nothing shows that a longer log contains it.
  const lacksCommitted =
    newest.index < committed || firstDifference(witness.summary, wholeLogOf(newest.summary)) !== undefined
  if (lacksCommitted || witness.term === unknownTerm)
    return { chosen: witness, why: 'it has the most entries that are known to be committed' }

  const runnerUp = ranked[1]
  if (runnerUp?.term !== newest.term) return { chosen: newest, why: 'its log ends in the latest term' }
  if (runnerUp.index < newest.index) return { chosen: newest, why: 'its log is the longest of the latest term' }
  return { chosen: newest, why: 'no other log is newer' }
}

function describeEnd({ path, term, index, decided }: Ranked): string {
  const termText = term === unknownTerm ? 'unknown term' : `term ${term}`
  return `  ${path}: ${termText}, index ${index}, known to be committed up to ${decided}`
}

function doubtsAbout(survivor: Ranked, chosen: Ranked): string[] {
  const { path, unordered, index } = survivor
  const risk = 'acknowledged writes may be missing'

  const doubts: string[] = []
  if (unordered > 0) {
    const entries = unordered === 1 ? '1 more log entry' : `${unordered} more log entries`
    doubts.push(`${path} has ${entries}, which only a Multi-Paxos election could merge with the other logs: ${risk}`)
  }
  if (chosen.term === unknownTerm && index > chosen.index)
    doubts.push(`${path} has a longer log, but ${chosen.path} has lost the journal to compare it with: ${risk}`)
  return doubts
}

import { overlay, type Index, type LinkDelays, type NodeId } from '../../../core/index.ts'
import { integer, toggle, type Bound, type Damage } from '../../../explorer/index.ts'
import { changes, type ModeledEngine } from './engine-inputs.ts'

/**
 * The bounds that the models of Raft and Multi-Paxos share. A bound is an option of `synod explore` that limits or
 * extends the search. Each is off by default.
 */
export interface EngineFeatures {
  /** The number of reads that clients may start at followers. */
  readonly followerReads?: number
  /**
   * A leader confirms reads with a round of heartbeats, and normally has one round in flight. If this is true, the
   * links are slow, and a leader then starts a round for each read without waiting for the previous one.
   */
  readonly distant?: boolean
  /** The server whose disk may lose its newest records: 1 for the first server, 2 for the second, or 0 for none. */
  readonly damaged?: number
  /** If true, that server may instead lose records in the middle of its journal. */
  readonly gaps?: boolean
  /**
   * The highest index in any log, or 0 for no limit. A search with a repair needs this limit, because the repair's
   * requests can make a leader append entries.
   */
  readonly entries?: number
}

/** A command-line flag for each field of `Values`. */
type Flags<Values> = { readonly [Key in keyof Values]-?: Bound<NonNullable<Values[Key]>> }

/** The flags for `EngineFeatures`. `integer` takes a help text, a default, a minimum and a maximum. */
export const featureBounds: Flags<EngineFeatures> = {
  followerReads: integer('Number of reads at followers, which the leader may confirm at once', 0, 0, 4),
  distant: toggle('1: servers are far apart, so the rounds of reads overlap'),
  damaged: integer('The server that may once restart without its newest records. 0: none; 1: a; 2: b', 0, 0, 5),
  gaps: toggle('1: the damaged server may instead lose records in the middle of its journal'),
  entries: integer('Highest index in any log, which a search with --damaged needs; 0: no limit', 0, 0, 99),
}

const changeNames = changes.map(({ what }, i) => `${i + 1}: ${what}`)

/** The flag that selects one membership change from the list `changes`, by its position. */
export const changeBound: Bound<number> = integer(
  `Membership change. 0: none; ${changeNames.join('; ')}`,
  0,
  0,
  changes.length,
)

/**
 * Returns the disk damage that these bounds allow, or undefined for none. After the damage, `report` tells the engine
 * that it has lost records, as a real member does when it finds a hole in its journal.
 */
export function damageOf(
  nodes: readonly NodeId[],
  { damaged = 0, gaps = false }: EngineFeatures,
): Damage<ModeledEngine> | undefined {
  if (damaged === 0) return undefined

  const node = nodes[damaged - 1]
  if (node === undefined) throw new RangeError(`server ${damaged} cannot be damaged: there are only ${nodes.length}`)
  return { node, gaps, report: (engine) => engine.lost('records') }
}

/**
 * Returns an engine's environment, changed to report slow links if `distant` is set. The model has no clock, so the
 * length of the round trip does not matter, as long as it is positive.
 */
export function withLinks<Env extends LinkDelays>(env: Env, { distant = false }: EngineFeatures): Env {
  if (!distant) return env

  // `overlay` replaces this one method and keeps all others, so the result is still an `Env`.
  return overlay(env, { roundTrip: () => 50 }) as LinkDelays as Env
}

/** Whether a log that ends at `lastIndex` is within the `entries` bound. */
export function isWithinEntries(lastIndex: Index, { entries = 0 }: EngineFeatures): boolean {
  return entries === 0 || lastIndex <= entries
}

/** Describes the `entries` bound, as the end of a sentence that lists the other bounds on a server's state. */
export function entriesText({ entries = 0 }: EngineFeatures): string {
  return entries === 0 ? '' : ` or ${entries} entries`
}

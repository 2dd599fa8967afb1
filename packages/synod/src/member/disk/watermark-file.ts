/**
 * The file `watermarks`, and the checks that startup makes with it. A watermark says how far one run of a member has
 * synced its journal. The file has those of this member's recent runs, and the latest one of each peer. `Watermarks`
 * explains how they reveal a data directory that was reverted to an older copy.
 */
import { present, readWatermark, writeWatermark } from '../../core/index.ts'
import type { NodeId, Reader, Watermark, Writer } from '../../core/index.ts'
import { JournalUnreadable, seedOf, segmentFileName, type Scan } from '../../journal/index.ts'

/**
 * One run of this member, from a start to the next. `epoch` counts the starts, `run` is a random number that tells two
 * runs of one epoch apart, and `position` is how far the journal was synced.
 */
export type Run = Omit<Watermark, 'diskId'>

/** The contents of the file `watermarks`. */
export interface StoredWatermarks {
  /** Releases that do not know this file leave it behind when they reformat the directory. A stale ID reveals that. */
  readonly diskId: string
  /** The random seed of segment 1, which identifies this directory's journal. */
  readonly journalSeed: number
  /** The directory is known to be an older copy, and its journal has not recorded that yet. */
  readonly isReverted: boolean
  /** Epochs up to this one are never used again, and unknown runs among them do not indicate a revert. */
  readonly settledEpoch: number
  /** The latest runs, oldest first, each with the position that its journal reached. */
  readonly runs: readonly Run[]
  /** The latest watermark that each peer has reported. */
  readonly peers: ReadonlyMap<NodeId, Watermark>
}

const runsMax = 64

/**
 * Returns the position that the journal must reach, or else it has lost its end. For a reverted directory that is
 * Infinity, so that its end always counts as lost.
 */
export function expectedPosition(stored: StoredWatermarks | undefined): number {
  return stored?.isReverted === true ? Infinity : (stored?.runs.at(-1)?.position ?? 0)
}

/** Returns an error if a segment was copied from another directory. It holds another member's votes and log. */
export function checkJournalOwner(
  stored: StoredWatermarks | undefined,
  { segments }: Scan<unknown>,
): JournalUnreadable | undefined {
  if (stored === undefined) return undefined

  // `seedOf(1, …)` derives the seed of segment 1 from any segment, so it is the same for all segments of one journal.
  const foreign = segments.find((head) => seedOf(1, head) !== stored.journalSeed)
  if (foreign === undefined) return undefined
  return new JournalUnreadable(`${segmentFileName(foreign.id)} belongs to another data directory`)
}

/** The highest epoch that is known to have been used. */
export function lastEpoch(stored: StoredWatermarks | undefined): number {
  return Math.max(stored?.settledEpoch ?? 0, stored?.runs.at(-1)?.epoch ?? 0)
}

/**
 * Returns the history that precedes the run `epoch`, which continues the scanned journal. If the journal has lost its
 * end, the repair covers everything that earlier runs did, so the history starts over.
 */
export function historyBefore(
  stored: StoredWatermarks | undefined,
  { diskId, epoch }: Pick<Watermark, 'diskId' | 'epoch'>,
  { segments, items, position }: Scan<unknown>,
): StoredWatermarks {
  const journalSeed = seedOf(1, present(segments[0], 'an open journal has a segment'))
  const isEndLost = items.at(-1)?.type === 'hole'
  const empty = {
    diskId,
    journalSeed,
    isReverted: false,
    settledEpoch: epoch - 1,
    runs: [],
    peers: stored?.peers ?? new Map(),
  }

  const last = stored?.runs.at(-1)
  if (stored === undefined || last === undefined || isEndLost) return empty

  // The scan shows how far the last run really got.
  const runs = [...stored.runs.slice(0, -1), { ...last, position }]
  // The runs that are dropped from the list can no longer be checked.
  const newestDropped = runs.at(-runsMax - 1)
  const settledEpoch = Math.max(stored.settledEpoch, newestDropped?.epoch ?? 0)
  return { ...empty, settledEpoch, runs: runs.slice(-runsMax) }
}

/** Whether a peer's watermark shows writes that this directory does not have. */
export function isBeyond(seen: Watermark, { diskId, settledEpoch, runs }: StoredWatermarks): boolean {
  // A different disk is refused by `KnownDisks`.
  if (seen.diskId !== diskId) return false

  // A known run must not have got further than this directory shows. An unknown run is one that it has forgotten.
  const known = runs.find(({ epoch, run }) => epoch === seen.epoch && run === seen.run)
  return known === undefined ? seen.epoch > settledEpoch : seen.position > known.position
}

export function writeStoredWatermarks(stored: StoredWatermarks, out: Writer): void {
  out.text(stored.diskId)
  out.u32(stored.journalSeed)
  out.flag(stored.isReverted)
  out.u32(stored.settledEpoch)

  out.u32(stored.runs.length)
  for (const { epoch, run, position } of stored.runs) {
    out.u32(epoch)
    out.u32(run)
    out.u53(position)
  }

  out.u32(stored.peers.size)
  for (const [id, watermark] of stored.peers) {
    out.text(id)
    writeWatermark(watermark, out)
  }
}

export function readStoredWatermarks(input: Reader): StoredWatermarks {
  const readRun = (): Run => ({ epoch: input.u32(), run: input.u32(), position: input.u53() })
  const readPeer = (): [NodeId, Watermark] => [input.text(), readWatermark(input)]

  // The argument of `count` is the smallest size of one item in bytes.
  return {
    diskId: input.text(),
    journalSeed: input.u32(),
    isReverted: input.flag(),
    settledEpoch: input.u32(),
    runs: Array.from({ length: input.count(16) }, readRun),
    peers: new Map(Array.from({ length: input.count(24) }, readPeer)),
  }
}

/**
 * The file `watermarks`, and the checks that are made with it.
 *
 * A _watermark_ says how far an incarnation has synced its journal. Members tell each other their watermarks. If a peer
 * knows a watermark that a member's own directory has not reached, that directory must have been _reverted_: replaced
 * by an older copy.
 */
import { present, readWatermark, writeWatermark } from '../../core/index.ts'
import type { NodeId, Reader, Watermark, Writer } from '../../core/index.ts'
import { JournalUnreadable, seedOf, segmentFileName, type Scan } from '../../journal/index.ts'

/**
 * One incarnation of this member. Its `epoch` counts the starts. A reverted directory repeats an epoch, so the random
 * number `run` tells two such incarnations apart. `position` is how far the journal was synced.
 */
export type Incarnation = Omit<Watermark, 'diskId'>

/** The contents of the file `watermarks`. */
export interface StoredWatermarks {
  /**
   * The ID of the directory for which the file was written. A release that does not know this file leaves it behind
   * when it reformats the directory, and the ID then no longer matches.
   */
  readonly diskId: string
  /** Identifies this directory's journal. It is the random seed of the journal's first segment file. */
  readonly journalSeed: number
  /**
   * Set once the directory is found to be reverted. At the next start, `expectedPosition` is then Infinity, so the
   * journal is read as having lost its end, and ends with a hole. That hole records the loss from then on, so
   * `historyBefore` clears this flag.
   */
  readonly isReverted: boolean
  /**
   * Normally, a peer that names an incarnation which is missing from `runs` has revealed a revert. But that list drops
   * old incarnations, and starts over after a loss of data. So the epochs up to this one are _settled_: an incarnation
   * from one of them may be missing, and no new incarnation uses them again.
   */
  readonly settledEpoch: number
  /** The latest incarnations, oldest first, each with the position that its journal reached. */
  readonly runs: readonly Incarnation[]
  /** The latest watermark that each peer has reported. */
  readonly peers: ReadonlyMap<NodeId, Watermark>
}

/** How many of the latest incarnations the file keeps. */
const incarnationsMax = 64

/**
 * Returns the position that the journal must reach. A shorter journal has lost its end. A reverted directory has lost
 * an unknown amount, so the result is Infinity, which no journal reaches.
 */
export function expectedPosition(stored: StoredWatermarks | undefined): number {
  return stored?.isReverted === true ? Infinity : (stored?.runs.at(-1)?.position ?? 0)
}

/** Returns an error if a journal segment was copied from another directory, and so holds another member's votes. */
export function checkJournalOwner(
  stored: StoredWatermarks | undefined,
  { segments }: Scan<unknown>,
): JournalUnreadable | undefined {
  if (stored === undefined) return undefined

  // Each segment file has a seed in its head, which derives from that of segment 1. `seedOf(1, head)` computes the seed
  // of segment 1 back from it, so all segments of one journal give the same result.
  const foreign = segments.find((head) => seedOf(1, head) !== stored.journalSeed)
  if (foreign === undefined) return undefined
  return new JournalUnreadable(`${segmentFileName(foreign.id)} belongs to another data directory`)
}

/** The highest epoch that is known to have been used. */
export function lastEpoch(stored: StoredWatermarks | undefined): number {
  return Math.max(stored?.settledEpoch ?? 0, stored?.runs.at(-1)?.epoch ?? 0)
}

/**
 * Returns the history of earlier incarnations, with which a new incarnation starts. The arguments are the file as it
 * was found, the identity of the new incarnation, and the result of reading the journal.
 */
export function historyBefore(
  stored: StoredWatermarks | undefined,
  { diskId, epoch }: Pick<Watermark, 'diskId' | 'epoch'>,
  { segments, items, position }: Scan<unknown>,
): StoredWatermarks {
  const journalSeed = seedOf(1, present(segments[0], 'an open journal has a segment'))
  const isEndLost = items.at(-1)?.type === 'hole'
  const freshHistory = {
    diskId,
    journalSeed,
    isReverted: false,
    settledEpoch: epoch - 1,
    runs: [],
    peers: stored?.peers ?? new Map(),
  }

  // If the journal has lost its end, the member already knows that it lacks data, and will get it from its peers. The
  // earlier incarnations need no more checking then, so the history starts over. That includes a reverted directory,
  // because its journal never reaches `expectedPosition`.
  const previous = stored?.runs.at(-1)
  if (stored === undefined || previous === undefined || isEndLost) return freshHistory

  // The file is saved only now and then. The journal itself shows how far the last incarnation really got.
  const runs = [...stored.runs.slice(0, -1), { ...previous, position }]

  // Incarnations that no longer fit in the list cannot be checked any more, so their epochs are settled.
  const newestDropped = runs.at(-incarnationsMax - 1)
  const settledEpoch = Math.max(stored.settledEpoch, newestDropped?.epoch ?? 0)
  return { ...freshHistory, settledEpoch, runs: runs.slice(-incarnationsMax) }
}

/**
 * Whether a watermark that a peer has seen from this member shows writes that this directory does not have.
 *
 * Suppose that the epochs up to 4 are settled, and `runs` lists one incarnation, in epoch 5, which reached position
 * 900:
 *
 * | the peer has seen                     | result | why                                                    |
 * |---------------------------------------|--------|--------------------------------------------------------|
 * | that incarnation, at position 800     | false  | the directory has those writes                         |
 * | that incarnation, at position 950     | true   | the directory was copied during that incarnation       |
 * | another incarnation, in epoch 5 or 6  | true   | the directory was copied before that incarnation began |
 * | any incarnation in epoch 4 or earlier | false  | an incarnation from a settled epoch need not be listed |
 */
export function isBeyond(
  seen: Watermark,
  { diskId, settledEpoch, runs }: Pick<StoredWatermarks, 'diskId' | 'settledEpoch' | 'runs'>,
): boolean {
  // A watermark from another disk says nothing about this one. A separate check refuses a replaced disk.
  if (seen.diskId !== diskId) return false

  const known = runs.find(({ epoch, run }) => epoch === seen.epoch && run === seen.run)
  if (known === undefined) return seen.epoch > settledEpoch

  return seen.position > known.position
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
  const readIncarnation = (): Incarnation => ({ epoch: input.u32(), run: input.u32(), position: input.u53() })
  const readPeer = (): [NodeId, Watermark] => [input.text(), readWatermark(input)]

  // An incarnation takes 4 + 4 + 8 bytes. A peer takes the same, plus two texts with 4 bytes each for their lengths.
  const incarnationBytes = 16
  const peerBytesMin = 24
  return {
    diskId: input.text(),
    journalSeed: input.u32(),
    isReverted: input.flag(),
    settledEpoch: input.u32(),
    runs: Array.from({ length: input.count(incarnationBytes) }, readIncarnation),
    peers: new Map(Array.from({ length: input.count(peerBytesMin) }, readPeer)),
  }
}

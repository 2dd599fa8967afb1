import { DiskError, isError, present, type Milliseconds, type NodeId, type SnapshotId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { SnapshotLimits } from '../base/options.ts'
import type { PeerMessage } from '../base/peer-messages.ts'
import { windowAfter } from '../requests/pipeline.ts'
import { SenderTurns } from './sender-turns.ts'
import { readSnapshot } from './snapshot-file.ts'
import { snapshotName, type Position } from './snapshot-files.ts'
import { chunksPerRequest, requestsMax } from './snapshot-server.ts'
import { pauseAfterFailure, type SnapshotHost, type SnapshotStore } from './snapshot-store.ts'
import { StateDigest } from './state-digest.ts'

type Core = SnapshotHost & Pick<MemberCore, 'links'>

/** A request for chunks that has not been fully answered yet. */
interface ChunkRequest {
  /** The file offset at which the requested bytes end. */
  readonly end: number
  /** When the request was sent. */
  readonly at: Milliseconds
  /** How many requests were in flight at that time, including this one. */
  readonly inFlight: number
}

/** The fetch in progress. */
interface Fetching {
  readonly snapshot: SnapshotId
  /** The peer that is sending the file. */
  readonly from: NodeId
  /** The number of bytes that have arrived. */
  received: number
  /** The size of the file, or `unknownSize` until the first chunk has arrived. */
  total: number
  /** The requests in flight, oldest first. */
  requests: ChunkRequest[]
  /** When the last chunk arrived. */
  progressAt: Milliseconds
  /** When a chunk last arrived for a second time. */
  duplicatedAt: Milliseconds
  /** In a Byzantine cluster, the sender's time is up from this moment on. In any other cluster, it is Infinity. */
  readonly turnEnds: Milliseconds
  /** Whether the last chunk has arrived. The file is then being verified and synced. */
  isComplete: boolean
  /** Whether chunks can be written. They cannot until the file of an earlier fetch has been removed. */
  isWritable: boolean
}

const unknownSize = -1
/** The file of the snapshot that is being fetched from a peer. */
export const fetchingFile = 'snapshot-incoming'
const defaultFetchBytesMax = 64 * 2 ** 30

/**
 * Fetches a snapshot file from a peer. This member controls the rate, and resumes if a message is lost.
 *
 * 1. An offer from a peer calls `fetch`, which removes the temporary file of any earlier fetch and sends a request.
 * 2. The peer responds to each request with a few chunks. `handleChunk` writes them to the temporary file, in order.
 * 3. Whenever a request is complete, `requestMore` sends further ones. On a long link, several are in flight at once.
 * 4. After the last chunk, `verify` reads the file back, gives it its final name, and calls `fetched`.
 *
 * If a chunk is lost, the later ones are ignored, until `repeat` requests the file again from the gap onward.
 *
 * In a Byzantine cluster, the sender may be faulty. A transfer is therefore limited in size, and each sender gets only
 * a limited time, its _turn_, before another peer's offer can replace it.
 */
export class SnapshotFetcher {
  private readonly core: Core
  private readonly store: SnapshotStore
  private readonly limits: SnapshotLimits
  private readonly fetched: (snapshot: SnapshotId) => void
  /** Set in a Byzantine cluster, where each sender gets only a limited time, called its turn. */
  private readonly turns: SenderTurns | undefined
  private readonly bytesMax: number
  private fetching: Fetching | undefined

  /** `fetched` is called when a file is verified and durable. */
  constructor(core: Core, store: SnapshotStore, fetched: (snapshot: SnapshotId) => void) {
    const limitsTransfers = core.faultModel.isByzantine
    this.core = core
    this.store = store
    this.limits = core.options.snapshots
    this.fetched = fetched
    // A peer counts as offering for two retry intervals after its last offer.
    this.turns = limitsTransfers ? new SenderTurns(2 * this.limits.retry) : undefined
    this.bytesMax = limitsTransfers ? (this.limits.fetchBytesMax ?? defaultFetchBytesMax) : Infinity
    core.timers.on('fetch', () => this.repeat())
  }

  get isFetching(): boolean {
    return this.fetching !== undefined
  }

  /**
   * Called when a peer offers a snapshot that this member lacks. Starts to fetch it, unless a fetch is in progress:
   * that one is finished first, since it may be enough. Peers repeat their offers, so an offer can safely be ignored.
   */
  fetch(from: NodeId, snapshot: SnapshotId): void {
    const { ports, timers } = this.core
    const now = ports.clock.now()
    this.turns?.offered(from, now)
    // The store pauses for a while after a write has failed, as on a full disk.
    if (now < this.store.pausedUntil) return

    // `reconsiderSender` may end the current fetch, which makes way for this offer.
    if (this.fetching !== undefined && this.fetching.from !== from) this.reconsiderSender(this.fetching, now)

    // In a Byzantine cluster, the next turn goes to the offering peer that has failed least often.
    if (this.isFetching || this.turns?.isNext(from, now) === false) return

    const turnEnds = now + (this.turns?.length ?? Infinity)
    const fetching = {
      snapshot,
      from,
      received: 0,
      total: unknownSize,
      requests: [],
      progressAt: now,
      duplicatedAt: -Infinity,
      turnEnds,
      isComplete: false,
      isWritable: false,
    }
    this.fetching = fetching

    ports.disk.remove(fetchingFile, (error) => {
      if (error !== undefined && error.code !== 'not-found') return this.core.diskFailed(error)
      fetching.isWritable = true
      // Send the first request, unless the fetch was given up in the meantime.
      if (this.fetching === fetching) this.restartRequests(fetching)
    })
    timers.ensure('fetch', this.limits.retry)
  }

  /** Called when another peer than the current sender offers a snapshot. Gives up on a sender that is too slow. */
  private reconsiderSender(fetching: Fetching, now: Milliseconds): void {
    const stallTime = 2 * this.limits.retry
    const timeWithoutProgress = now - fetching.progressAt
    const { turns } = this

    if (turns !== undefined) {
      this.endTurnIfSlow(fetching, turns, timeWithoutProgress >= stallTime * turns.stallFactor, now)
    } else if (timeWithoutProgress >= stallTime && !fetching.isComplete) {
      // The next sender starts from the beginning, because two members' files for one index may have different bytes.
      this.giveUp(fetching)
    }
  }

  /** In a Byzantine cluster, gives up on a sender that has stalled or has used up its turn. */
  private endTurnIfSlow(fetching: Fetching, turns: SenderTurns, isStalled: boolean, now: Milliseconds): void {
    const isTurnOver = now >= fetching.turnEnds
    if (fetching.isComplete || !(isStalled || isTurnOver)) return

    if (isTurnOver) turns.ranOutOfTime()
    else turns.stalled()
    this.giveUp(fetching)
  }

  /** Requests the bytes after those that have arrived, and forgets earlier requests. */
  private restartRequests(fetching: Fetching): void {
    fetching.requests = []
    this.requestNext(fetching)
  }

  private requestNext({ from, snapshot: { index, term }, received, requests }: Fetching): void {
    const offset = requests.at(-1)?.end ?? received
    const { chunkBytes } = this.limits

    // Requests end at multiples of the request size. With four chunks per request, they cover chunks 0-3, 4-7 and so
    // on. If chunk 6 is lost, the repeated request begins there, and counts as complete after chunk 7.
    const requestNumber = Math.floor(offset / chunkBytes / chunksPerRequest)
    const end = (requestNumber + 1) * chunksPerRequest * chunkBytes
    requests.push({ end, at: this.core.ports.clock.now(), inFlight: requests.length + 1 })
    this.core.transmit(from, { type: 'fetch', index, term, offset })
  }

  /** Called when a request is complete. Keeps enough requests in flight to fill the link. */
  private requestMore(fetching: Fetching): void {
    const { ports, links } = this.core
    const { from, requests, total } = fetching
    const { at, inFlight } = present(requests.shift(), 'chunks arrive only after a request')

    // The two extra requests are a margin.
    const needed = 2 + windowAfter(inFlight, ports.clock.now() - at, links.roundTrip(from))
    const window = Math.min(Math.round(needed), requestsMax)
    while (requests.length < window && (requests.at(-1)?.end ?? 0) < total) this.requestNext(fetching)
  }

  /** Called by the timer `fetch`. Requests the missing bytes again if no chunk has arrived for too long. */
  private repeat(): void {
    const { fetching } = this
    const { ports, timers } = this.core
    if (fetching === undefined) return

    const timeout = this.limits.retry + 2 * this.core.links.roundTrip(fetching.from)
    // A repeated request can cause duplicate chunks, and new chunks then queue behind those. Repeating again would only
    // add more duplicates, forever. So the link counts as silent only if not even duplicates arrive.
    const silence = ports.clock.now() - Math.max(fetching.progressAt, fetching.duplicatedAt)
    if (!fetching.isComplete && silence >= timeout) this.restartRequests(fetching)
    timers.ensure('fetch', this.limits.retry)
  }

  /** Accepts only the chunk that comes next in the file. After a gap, `repeat` requests the rest again. */
  handleChunk(from: NodeId, chunk: Extract<PeerMessage<never>, { type: 'chunk' }>): void {
    const { disk, clock, log } = this.core.ports
    const { offset, total, bytes } = chunk
    const fetching = this.fetchFor(from, chunk)
    if (fetching?.isWritable !== true || fetching.isComplete || bytes.length === 0) return

    const contradictsEarlierSize = fetching.total !== unknownSize && fetching.total !== total
    if (contradictsEarlierSize) return this.giveUp(fetching)

    // An earlier offset is a duplicate, and a later one follows a lost chunk. Neither is written.
    if (offset < fetching.received) fetching.duplicatedAt = clock.now()
    if (offset !== fetching.received) return

    if (total > this.bytesMax) {
      log.warn('refused a snapshot that is larger than the size limit', {
        from,
        bytes: total,
        limit: this.bytesMax,
      })
      this.giveUp(fetching)
      return
    }

    const error = disk.write(fetchingFile, offset, bytes)
    if (error !== undefined) {
      this.writeFailed(fetching, error)
      return
    }

    fetching.total = total
    fetching.received += bytes.length
    fetching.progressAt = clock.now()

    // This chunk may complete the whole file, or the oldest request.
    if (fetching.received >= total) this.verify(fetching)
    else if (fetching.received >= (fetching.requests[0]?.end ?? 0)) this.requestMore(fetching)
  }

  private writeFailed(fetching: Fetching, error: DiskError): void {
    const { clock, log } = this.core.ports
    // Any error but a shortage is fatal.
    if (error.lacks === undefined) {
      this.core.diskFailed(error)
      return
    }

    log.warn(`cannot save a fetched snapshot (no ${error.lacks} available): will retry`, { error: error.message })
    this.store.pausedUntil = clock.now() + pauseAfterFailure
    this.giveUp(fetching)
    this.store.remove(fetchingFile)
  }

  /** Checks every piece of the complete file before the engine relies on it. */
  private verify(fetching: Fetching): void {
    const { disk, checksum, log } = this.core.ports
    fetching.isComplete = true

    // In a Byzantine cluster, the offer includes a cryptographic digest of the state, which the file must match.
    // In any other cluster, both the computed and the offered digest are undefined, and so count as equal.
    const { digests } = this.core
    const digest = digests === undefined ? undefined : new StateDigest(digests)
    const addPiece = (piece: Uint8Array): void => digest?.add(piece)
    readSnapshot(disk, fetchingFile, checksum, addPiece, (outcome) => {
      // `outcome` is the file's header, or an error. An `unreadable` file counts as damaged, but any other disk error
      // is fatal.
      if (this.fetching !== fetching) return
      if (outcome instanceof DiskError && outcome.code !== 'unreadable') return this.core.diskFailed(outcome)

      const isDamaged =
        isError(outcome) ||
        outcome.index !== fetching.snapshot.index ||
        outcome.term !== fetching.snapshot.term ||
        digest?.finish() !== fetching.snapshot.digest
      if (isDamaged) {
        log.warn('a fetched snapshot is damaged: it will be fetched again', { from: fetching.from })
        this.giveUp(fetching)
        return
      }

      this.store.publish(fetchingFile, snapshotName(fetching.snapshot), (error) => {
        if (error !== undefined) return this.core.diskFailed(error)
        this.fetching = undefined
        this.turns?.succeeded()
        this.fetched(fetching.snapshot)
      })
    })
  }

  /** The sender does not have the file any more. It will offer a newer one. */
  handleGone(from: NodeId, gone: Extract<PeerMessage<never>, { type: 'gone' }>): void {
    const fetching = this.fetchFor(from, gone)
    if (fetching?.isComplete === false) this.giveUp(fetching)
  }

  /** Returns the fetch to which a response belongs. Only the peer that was asked can affect it. */
  private fetchFor(from: NodeId, { index, term }: Position): Fetching | undefined {
    const { fetching } = this
    if (fetching?.from !== from || fetching.snapshot.index !== index) return undefined
    return fetching.snapshot.term === term ? fetching : undefined
  }

  /** Ends the fetch. The next offer starts from the beginning. */
  private giveUp({ from }: Fetching): void {
    this.turns?.failed(from)
    this.fetching = undefined
  }
}

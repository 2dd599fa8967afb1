import { DiskError, Malformed, type NodeId } from '../../core/index.ts'
import { readContact } from '../membership/contact.ts'
import type { PeerMessage } from '../base/peer-messages.ts'
import { readSnapshot } from './snapshot-file.ts'
import { snapshotName, type Position } from './snapshot-files.ts'
import type { SnapshotHost, SnapshotStore } from './snapshot-store.ts'
import type { SnapshotTaker } from './snapshot-taker.ts'

/** The number of chunks that answer one `fetch` request. */
export const chunksPerRequest = 4

/** The most requests that one peer may have in flight. The chunks for that many still fit in the transport's queue. */
export const requestsMax = 64

/**
 * The disk read that is in progress for one peer. It covers the chunks for one request. Requests that arrive meanwhile
 * are not stored: they only move `end` ahead, and further reads follow until they reach it.
 */
interface Reading {
  /** The name of the snapshot file. */
  readonly name: string
  /** The file offset at which this read begins. */
  readonly offset: number
  /** The file offset up to which the peer has requested bytes. */
  end: number
}

/**
 * Sends snapshot files to the peers that request them. A peer's `SnapshotFetcher` sends `fetch` with an offset, and
 * gets the next few chunks of the file. If the snapshot is not here as one intact file, the response is `gone`.
 */
export class SnapshotServer {
  /** The member's disk, clock and options, and its way to send messages. */
  private readonly core: SnapshotHost
  /** Knows which snapshot files this member has. */
  private readonly store: SnapshotStore
  /** Writes new snapshots. It is asked for one if a peer needs a whole file, or if a file is damaged. */
  private readonly taker: SnapshotTaker
  /** For each peer, the name of the last file that it was sent completely. */
  private readonly lastFileSent = new Map<NodeId, string>()
  /** The read in progress for each peer. A peer gets only one at a time, because each read needs a buffer. */
  private readonly readingFor = new Map<NodeId, Reading>()
  /** Whether `verifyAndResend` is reading a file. Only one is verified at a time. */
  private isVerifying = false

  constructor(core: SnapshotHost, store: SnapshotStore, taker: SnapshotTaker) {
    this.core = core
    this.store = store
    this.taker = taker
  }

  serve(to: NodeId, { index, term, offset }: Extract<PeerMessage<never>, { type: 'fetch' }>): void {
    const snapshot = { index, term }
    const name = snapshotName(snapshot)
    const now = this.core.ports.clock.now()

    // A peer can fetch only a snapshot that is one whole file, and this one may be a chain of incremental files. In
    // that case, ask for a whole file to be written. The peer gives up this fetch, and gets a new offer later.
    if (!this.store.files.isWhole(snapshot)) {
      this.taker.requestWhole(snapshot, now)
      this.sendGone(to, snapshot)
      return
    }

    // The file must not be deleted while the peer fetches it.
    this.store.served.asked(name, index, now)

    // A peer that starts over after the last byte has found its copy damaged. The damage may be on this member's disk.
    if (offset === 0 && this.lastFileSent.get(to) === name) this.verifyAndResend(to, snapshot)
    else this.sendChunks(to, snapshot, offset)
  }

  private sendChunks(to: NodeId, snapshot: Position, offset: number): void {
    const requestBytes = this.core.options.snapshots.chunkBytes * chunksPerRequest
    const reading = this.readingFor.get(to)
    if (reading === undefined) {
      this.read(to, snapshot, offset, offset + requestBytes)
      return
    }

    // A read for this peer is in progress. If the request asks for the next bytes, it is served after that read, unless
    // too many requests are waiting already. Any other request is ignored, and the peer will repeat it.
    const isNext = reading.name === snapshotName(snapshot) && reading.end === offset
    const outstandingBytes = offset - reading.offset
    if (isNext && outstandingBytes < requestsMax * requestBytes) reading.end += requestBytes
  }

  /**
   * Reads and sends one request's chunks, and goes on with the next until it reaches `end`, which may grow meanwhile.
   */
  private read(to: NodeId, snapshot: Position, offset: number, end: number): void {
    const { disk } = this.core.ports
    const { chunkBytes } = this.core.options.snapshots
    const { index, term } = snapshot
    const name = snapshotName(snapshot)
    const reading = { name, offset, end }
    this.readingFor.set(to, reading)

    disk.size(name, (total) => {
      if (total instanceof DiskError) {
        this.readingFor.delete(to)
        this.sendGone(to, snapshot)
        return
      }

      // Tell the list of served files how large this one is.
      this.store.served.measured(name, total)
      disk.read(name, offset, chunkBytes * chunksPerRequest, (bytes) => {
        this.readingFor.delete(to)
        if (bytes instanceof DiskError) {
          if (bytes.code === 'unreadable') this.taker.replaceDamaged(bytes)
          this.sendGone(to, snapshot)
          return
        }

        for (let at = 0; at < bytes.length; at += chunkBytes) {
          const chunk = bytes.subarray(at, at + chunkBytes)
          this.core.transmit(to, { type: 'chunk', index, term, offset: offset + at, total, bytes: chunk })
        }

        const next = offset + chunkBytes * chunksPerRequest
        if (offset + bytes.length >= total) this.sentLastByte(to, snapshot, total)
        else if (next < reading.end) this.read(to, snapshot, next, reading.end)
      })
    })
  }

  private sentLastByte(to: NodeId, snapshot: Position, bytes: number): void {
    const name = snapshotName(snapshot)
    if (this.lastFileSent.get(to) === name) return

    this.lastFileSent.set(to, name)
    const peerName = readContact(this.core.status?.membership.contacts[to]).name || to
    this.core.ports.log.info(`sent a snapshot to ${peerName}`, { ...snapshot, bytes })
  }

  /** Verifies the whole file before it is sent to a peer again. The peer's requests are ignored meanwhile. */
  private verifyAndResend(to: NodeId, snapshot: Position): void {
    if (this.isVerifying) return

    this.isVerifying = true
    const { disk, checksum } = this.core.ports
    const discardPiece = (): void => undefined
    readSnapshot(disk, snapshotName(snapshot), checksum, discardPiece, (outcome) => {
      this.isVerifying = false
      this.lastFileSent.delete(to)

      const isDamaged = outcome instanceof Malformed || (outcome instanceof DiskError && outcome.code === 'unreadable')
      if (isDamaged) {
        this.taker.replaceDamaged(outcome)
        this.sendGone(to, snapshot)
      } else {
        this.sendChunks(to, snapshot, 0)
      }
    })
  }

  private sendGone(to: NodeId, { index, term }: Position): void {
    this.core.transmit(to, { type: 'gone', index, term })
  }
}

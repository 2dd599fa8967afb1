import { Code, type StreamHandler, type Streaming } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { decode, write } from '../../proto/codec.ts'
import { StoreDatabase } from '../../snapshots/store-database.ts'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import type { Status } from '../statuses.ts'
import { acceptsStale, tryToCatchUp } from '../reads.ts'
import { etcdClusterVersion } from '../../base/version.ts'
import { SnapshotPieces } from './snapshot-pieces.ts'
import { snapshotQueueOf, type SnapshotQueue } from './snapshot-queue.ts'

type Parts = Needs<'member' | 'responses' | 'access'>

/** The protobuf field number of `SnapshotResponse.blob`. */
const blobField = 3
/** Each response has one piece of the database. This many are sent per tick. Other calls are served in between. */
const piecesPerTick = 8
/** A call ends if its client reads nothing for this long, because an open snapshot keeps compacted data in memory. */
const stallTimeoutMs = 60_000

/** The gRPC status code FAILED_PRECONDITION. */
const failedPrecondition = 9

/** UNAVAILABLE would fit better, but after that code etcdctl retries forever, and never shows the message. */
const noQuorum = {
  code: failedPrecondition,
  message:
    'synod: this member cannot reach a quorum, so its snapshot may lack acknowledged writes. ' +
    'Use another member, or accept that with `synod snapshot save --serializable`',
}
const tooSlow = {
  code: Code.deadlineExceeded,
  message: 'etcdserver: the client has not read from its snapshot stream for a minute',
}

/**
 * One Maintenance/Snapshot call. It sends the store as of one point in time, in the format of an etcd database,
 * followed by the SHA-256 of that database. Writes continue meanwhile. The call goes through four phases:
 *
 * 1. It brings this member's store up to date.
 * 2. It waits for its turn in the member's queue, and opens the database.
 * 3. It prepares the database, in order to learn its size.
 * 4. It sends the database in pieces, and pauses while the client is not reading.
 *
 * The last two phases run in steps, one per tick of the event loop.
 */
export class SnapshotStream implements StreamHandler {
  private readonly etcd: Parts
  private readonly call: Streaming
  private readonly queue: SnapshotQueue
  /** Set while the database is open. */
  private database: StoreDatabase | undefined
  /** Set when the database has been prepared, which ends phase 3. */
  private pieces: SnapshotPieces | undefined
  private hasRequest = false
  private isScheduled = false
  /** Whether the client has stopped reading its responses. */
  private isCongested = false
  /** Ends the call if the client stays congested for too long. */
  private stallTimer: NodeJS.Timeout | undefined

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
    this.queue = snapshotQueueOf(etcd.member)
  }

  message(message: Uint8Array): void {
    // The request has no fields. Decoding it only throws if it is malformed.
    decode('SnapshotRequest', message)
    // The method takes a single request, so any further one is ignored.
    if (this.hasRequest) return
    this.hasRequest = true

    // A client that accepts stale data gets a snapshot even if the member fails to catch up. Any other client needs a
    // linearizable read to succeed.
    const { etcd, call } = this
    const joinQueue = (): void => this.joinQueue()
    if (acceptsStale(call)) tryToCatchUp(etcd.member, joinQueue)
    else etcd.member.read(joinQueue, () => refuse(call, noQuorum))
  }

  private joinQueue(): void {
    if (!this.call.isOver) this.queue.join(this)
  }

  /** Called by the queue when it is this call's turn. */
  openDatabase(): void {
    const { etcd, call } = this
    if (call.isOver) return this.close()

    // The user may have lost the permission while the call waited.
    const refused = etcd.access.checkRight(call, 'root')
    if (refused !== undefined) return this.fail(refused)

    this.database = new StoreDatabase(etcd.member.store, etcd.member.snapshotOrigin)
    this.schedule()
  }

  private schedule(): void {
    // At most one step is scheduled at a time.
    if (this.isScheduled) return
    this.isScheduled = true
    setImmediate(() => {
      this.isScheduled = false
      this.step()
    })
  }

  private step(): void {
    const { database, pieces } = this
    if (database === undefined) return

    if (pieces === undefined) {
      // Each call does one step of the preparation, and the last returns true.
      const isPrepared = database.prepare()
      if (isPrepared) this.pieces = new SnapshotPieces(database)
    } else {
      const isComplete = this.sendPieces(pieces)
      if (isComplete) return this.finish(pieces)
    }

    if (!this.isCongested) this.schedule()
  }

  /** Sends the pieces for one tick. Returns true if it has reached the end of the database. */
  private sendPieces(pieces: SnapshotPieces): boolean {
    for (let i = 0; i < piecesPerTick && !this.isCongested; i++) {
      const piece = pieces.take()
      if (piece === undefined) return true
      this.send(piece, pieces.remainingBytes)
    }
    return false
  }

  /** Sends the SHA-256 as the last blob, with no bytes remaining, and ends the call. */
  private finish(pieces: SnapshotPieces): void {
    this.close()
    this.send(pieces.checksum(), 0)
    // If the client is congested, `send` has just started the timer, but there is nothing left to wait for.
    clearTimeout(this.stallTimer)
    this.call.end()
  }

  private send(blob: Uint8Array, remainingBytes: number): void {
    // To avoid copying the blob, only its tag and length are encoded here. The transport sends its bytes after them.
    // `out` is filled backwards, so what is written first ends up last, directly before the blob.
    const out = this.etcd.responses.begin()

    // `out.end` writes the tag and length of a field whose content was written since a given position. The writer is
    // at position 0, so the position `-blob.length` makes it write the blob's length.
    out.end(blobField, -blob.length)
    write(out, 'SnapshotResponse', { remainingBytes, version: etcdClusterVersion })

    const isWritable = this.call.send(out.finish(), blob)
    if (isWritable) return

    this.isCongested = true
    clearTimeout(this.stallTimer)
    this.stallTimer = startTimeout(() => this.fail(tooSlow), stallTimeoutMs)
  }

  private fail(status: Status, reason?: string): void {
    this.close()
    refuse(this.call, status, reason)
  }

  /** Called by the transport when the client is reading again. */
  writable(): void {
    clearTimeout(this.stallTimer)
    this.isCongested = false
    this.schedule()
  }

  cancelled(): void {
    clearTimeout(this.stallTimer)
    this.close()
  }

  private close(): void {
    this.database?.close()
    this.database = undefined
    this.pieces = undefined
    this.queue.leave(this)
  }
}

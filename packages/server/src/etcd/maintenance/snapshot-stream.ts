import { createHash } from 'node:crypto'
import { Code, type StreamHandler, type Streaming } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { decode, write } from '../../proto/codec.ts'
import { StoreDatabase } from '../../snapshots/store-database.ts'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import type { Status } from '../failures.ts'
import { acceptsStale, tryToCatchUp } from '../reads.ts'
import { etcdClusterVersion } from '../../base/version.ts'

type Parts = Needs<'member' | 'responses' | 'access'>

/** The protobuf field number of `SnapshotResponse.blob`. */
const blobField = 3
/** The size of one response's blob, as in etcd. */
const pieceBytes = 32 * 1024
/** Pieces to send per tick. Other calls are served in between. */
const piecesPerTick = 8
/** The limit on concurrent snapshots. While one is being read, compactions free no memory. */
const openMax = 4
const stallTimeoutMs = 60_000

/** FAILED_PRECONDITION, because etcdctl retries a snapshot forever after UNAVAILABLE, and never shows the message. */
const noQuorum = {
  // gRPC's FAILED_PRECONDITION.
  code: 9,
  message:
    'synod: this member cannot reach a quorum, so its snapshot may lack acknowledged writes. ' +
    'Use another member, or accept that with `synod snapshot save --serializable`',
}
const tooSlow = {
  code: Code.deadlineExceeded,
  message: 'etcdserver: the client has not read from its snapshot stream for a minute',
}

/** The calls of each member in order of arrival. The first `openMax` are being served, and the others wait. */
const queues = new WeakMap<Parts['member'], SnapshotStream[]>()

/**
 * One Maintenance/Snapshot call. Sends a point-in-time state as an etcd database, then its SHA-256. Writes continue.
 *
 * The call catches up with the leader, waits for its turn in the member's queue, and opens the database. It then works
 * in steps, one per tick: first to learn the database's size, then to send its pieces while the client keeps reading.
 */
export class SnapshotStream implements StreamHandler {
  private readonly etcd: Parts
  private readonly call: Streaming
  private readonly queue: SnapshotStream[]
  private readonly hash = createHash('sha256')
  private database: StoreDatabase | undefined
  /** Bytes that were read from the database but not sent yet. */
  private rest: Uint8Array = new Uint8Array(0)
  private sentBytes = 0
  private hasRequest = false
  private isScheduled = false
  /** Whether the first phase is over, in which the size of the database is computed. */
  private isPrepared = false
  /** The client is not reading its responses. */
  private isCongested = false
  private stallTimer: NodeJS.Timeout | undefined

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
    this.queue = queues.get(etcd.member) ?? []
    queues.set(etcd.member, this.queue)
  }

  message(message: Uint8Array): void {
    decode('SnapshotRequest', message)
    if (this.hasRequest) return
    this.hasRequest = true

    const { etcd, call } = this
    const begin = (): void => this.begin()
    if (acceptsStale(call)) tryToCatchUp(etcd.member, begin)
    else etcd.member.read(begin, () => refuse(call, noQuorum))
  }

  private begin(): void {
    if (this.call.isOver) return

    this.queue.push(this)
    if (this.queue.length <= openMax) this.open()
  }

  private open(): void {
    const { etcd, call } = this
    if (call.isOver) return this.close()

    // The user may have lost the permission while the call waited.
    const refused = etcd.access.refusalOf(call, 'root')
    if (refused !== undefined) return this.refuse(refused)

    this.database = new StoreDatabase(etcd.member.store)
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
    const { database } = this
    if (database === undefined) return

    if (this.isPrepared) {
      for (let i = 0; i < piecesPerTick && !this.isCongested; i++) {
        const piece = this.takePiece(database)
        if (piece.length === 0) return this.finish()

        this.hash.update(piece)
        this.sentBytes += piece.length
        this.send(piece, database.size - this.sentBytes)
      }
    } else {
      this.isPrepared = database.prepare()
    }

    if (!this.isCongested) this.schedule()
  }

  /** Returns the next piece of at most `pieceBytes`. An empty piece means the end of the database. */
  private takePiece(database: StoreDatabase): Uint8Array {
    const bytes = this.rest.length > 0 ? this.rest : (database.next() ?? this.rest)
    this.rest = bytes.subarray(pieceBytes)
    return bytes.subarray(0, pieceBytes)
  }

  /** Sends the SHA-256 as the last blob, with no bytes remaining, and ends the call. */
  private finish(): void {
    this.close()
    this.send(this.hash.digest(), 0)
    clearTimeout(this.stallTimer)
    this.call.end()
  }

  private send(blob: Uint8Array, remainingBytes: number): void {
    const out = this.etcd.responses.begin()
    // The blob comes last, so that it need not be copied. The writer goes backwards, and writes only its tag and length.
    out.end(blobField, -blob.length)
    write(out, 'SnapshotResponse', { remainingBytes, version: etcdClusterVersion })
    if (this.call.send(out.finish(), blob)) return

    this.isCongested = true
    clearTimeout(this.stallTimer)
    this.stallTimer = startTimeout(() => this.refuse(tooSlow), stallTimeoutMs)
  }

  private refuse(status: Status, reason?: string): void {
    this.close()
    refuse(this.call, status, reason)
  }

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

    const { queue } = this
    const place = queue.indexOf(this)
    if (place < 0) return
    queue.splice(place, 1)

    // If this call was being served, the first waiting one takes its place.
    const next = place < openMax ? queue[openMax - 1] : undefined
    if (next !== undefined) setImmediate(() => next.open())
  }
}

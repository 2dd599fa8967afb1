import { createHash } from 'node:crypto'
import type { StoreDatabase } from '../../snapshots/store-database.ts'

/** The size of one response's blob, as in etcd. */
const pieceBytes = 32 * 1024

/** Cuts a prepared database into pieces for the responses of Maintenance/Snapshot, and computes its checksum. */
export class SnapshotPieces {
  private readonly database: StoreDatabase
  private readonly hash = createHash('sha256')
  /** Bytes that were read from the database, but are not in a piece yet. */
  private buffered: Uint8Array = new Uint8Array(0)
  private takenBytes = 0

  constructor(database: StoreDatabase) {
    this.database = database
  }

  /** Returns the next piece of at most `pieceBytes`, or undefined at the end of the database. */
  take(): Uint8Array | undefined {
    if (this.buffered.length === 0) this.buffered = this.database.next() ?? this.buffered
    if (this.buffered.length === 0) return undefined

    const piece = this.buffered.subarray(0, pieceBytes)
    this.buffered = this.buffered.subarray(pieceBytes)
    this.hash.update(piece)
    this.takenBytes += piece.length
    return piece
  }

  /** The bytes of the database that follow the latest piece. */
  get remainingBytes(): number {
    return this.database.size - this.takenBytes
  }

  /** The SHA-256 of all pieces. Call it once, after the last piece. */
  checksum(): Uint8Array {
    return this.hash.digest()
  }
}

import { createHash } from 'node:crypto'
import type { Hash } from 'node:crypto'
import { closeSync, fsyncSync, openSync, writeSync } from 'node:fs'
import { Code, GrpcError } from 'synod/internal/grpc'
import type { ClientStream, GrpcChannel } from 'synod/internal/grpc'
import { startTimeout, withResolvers } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../../base/exit.ts'
import { decode } from '../../proto/codec.ts'

const snapshotMethod = '/etcdserverpb.Maintenance/Snapshot'
const sha256Bytes = 32

/**
 * Requests a snapshot from one member as soon as it is constructed, and writes the stream of chunks to a file. The last
 * chunk is the SHA-256 digest of all earlier ones.
 */
export class SnapshotReceiver {
  /**
   * Resolves with the size of the file, once it is complete, verified and synced. Rejects with a `GrpcError` if the
   * member has failed, and with another error if the file cannot be written.
   */
  readonly savedBytes: Promise<number>
  private readonly stream: ClientStream
  private readonly descriptor: number
  private readonly silenceLimitMs: number
  private silenceTimer: NodeJS.Timeout | undefined
  /** Covers every chunk except `latestChunk`. */
  private readonly hash: Hash = createHash('sha256')
  private latestChunk: Uint8Array = new Uint8Array(0)
  private bytesWritten = 0

  constructor(channel: GrpcChannel, file: string, silenceLimitMs: number, metadata: Readonly<Record<string, string>>) {
    this.silenceLimitMs = silenceLimitMs
    this.descriptor = openForWriting(file)

    const { promise, resolve, reject } = withResolvers<number>()
    this.savedBytes = promise.finally(() => {
      clearTimeout(this.silenceTimer)
      closeSync(this.descriptor)
    })

    // The stream calls `onMessage` for each chunk, and then `onEnd` once. `abandon` gives up before the end, if a chunk
    // cannot be saved or the member stays silent. It uses `this.stream`, which is set below, before any of them runs.
    const abandon = (error: unknown): void => {
      reject(error)
      this.stream.cancel()
    }
    const onMessage = (message: Uint8Array): void => {
      try {
        this.append(decode('SnapshotResponse', message).blob)
        this.restartSilenceTimer(abandon)
      } catch (error) {
        abandon(new CommandError(`${file}: ${messageOf(error)}`))
      }
    }
    const onEnd = (streamError: GrpcError | undefined): void => {
      try {
        if (streamError !== undefined) throw streamError
        this.verifyAndSync()
        resolve(this.bytesWritten)
      } catch (error) {
        reject(error)
      }
    }

    this.stream = channel.stream(snapshotMethod, { message: onMessage, ended: onEnd }, { metadata })
    this.restartSilenceTimer(abandon)
    // The request has no fields, so its encoding is empty.
    this.stream.send(new Uint8Array(0))
    this.stream.end()
  }

  /** A large snapshot may take any time, so the timeout limits only the wait for each chunk. */
  private restartSilenceTimer(onTimeout: (error: GrpcError) => void): void {
    clearTimeout(this.silenceTimer)
    const mayHaveBeenSent = true
    const timeoutError = new GrpcError(
      Code.deadlineExceeded,
      `nothing received for ${this.silenceLimitMs} ms (--command-timeout)`,
      mayHaveBeenSent,
    )
    this.silenceTimer = startTimeout(() => onTimeout(timeoutError), this.silenceLimitMs)
  }

  private append(chunk: Uint8Array): void {
    // Any chunk may turn out to be the digest, which must not be hashed. So hash a chunk only when the next one
    // arrives.
    this.hash.update(this.latestChunk)
    this.latestChunk = new Uint8Array(chunk)

    let offset = 0
    while (offset < chunk.length) offset += writeSync(this.descriptor, chunk, offset)
    this.bytesWritten += chunk.length
  }

  private verifyAndSync(): void {
    const digest = this.latestChunk
    if (digest.length !== sha256Bytes || !this.hash.digest().equals(digest)) {
      const mayHaveBeenSent = true
      throw new GrpcError(Code.internal, 'the snapshot does not match its checksum', mayHaveBeenSent)
    }
    fsyncSync(this.descriptor)
  }
}

/** Only the owner may read the file, because a snapshot has all of the cluster's data. */
function openForWriting(file: string): number {
  try {
    return openSync(file, 'w', 0o600)
  } catch (error) {
    throw new CommandError(`${file} cannot be written: ${messageOf(error)}`)
  }
}

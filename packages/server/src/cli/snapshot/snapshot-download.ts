import { createHash } from 'node:crypto'
import type { Hash } from 'node:crypto'
import { closeSync, fsyncSync, openSync, writeSync } from 'node:fs'
import { explained, Rejected } from '@synod/client/internal/cluster'
import type { Endpoint } from '@synod/client/internal/cluster'
import { readRangeResponse, writeRange } from 'synod/internal/wire'
import { Code, connect, GrpcError } from 'synod/internal/grpc'
import type { ClientStream, GrpcChannel } from 'synod/internal/grpc'
import { startTimeout, withResolvers } from 'synod/internal/runtime'
import { rangeOf } from 'synod/internal/store'
import { CommandError, messageOf } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { decode, rpc } from '../../proto/codec.ts'
import type { StatusResponse } from '../../proto/message-types.ts'
import type { ClientOptions } from '../client.ts'
import { acceptStale, grpcErrorOnly, requireLeader, withLocalClient } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'

const path = '/etcdserverpb.Maintenance/Snapshot'
const digestBytes = 32

export interface DownloadOptions extends ClientOptions {
  /** Accept a stale snapshot if no endpoint can reach a quorum. */
  readonly serializable?: boolean | string
}

export interface Download {
  readonly bytes: number
  readonly endpoint: string
  /** The member's revision, if no quorum confirmed that the snapshot is current. */
  readonly staleRevision?: number | undefined
}

/** What is known about an endpoint as the source of a snapshot. */
interface Source {
  readonly endpoint: Endpoint
  /** Undefined if the member did not respond, or refused the user. */
  readonly status: StatusResponse | undefined
  /** Why it cannot provide a current snapshot. */
  readonly failure: GrpcError | undefined
}

const noQuorumAdvice = `No endpoint could confirm with a quorum that its data is current, so nothing was saved.
Name more members in --endpoints, or pass --serializable to accept a snapshot that may lack acknowledged writes.`

/**
 * For `synod snapshot save`: writes a snapshot from the first endpoint that has every acknowledged write. If there is
 * none, `serializable` falls back to the endpoint that has applied the most.
 */
export async function downloadSnapshot(file: string, options: DownloadOptions): Promise<Download> {
  const mayBeStale = isYes(options.serializable)
  return withLocalClient(options, async (client) => {
    // Probe all endpoints at once, but use them in order.
    const probes = client.endpoints.map(async (endpoint) => probe(client, endpoint, mayBeStale))
    const sources: Source[] = []
    for (const probed of probes) {
      const source = await probed
      // The result is the size of the saved file, or the reason why this endpoint has failed.
      const result = source.failure ?? (await receive(client, source.endpoint, file, {}))
      if (typeof result === 'number') return { bytes: result, endpoint: source.endpoint.url }
      sources.push({ ...source, failure: result })
    }

    const failures = new Map(sources.map(({ endpoint, failure }) => [endpoint.url, failure]))
    const staleSources = mayBeStale ? newestFirst(sources) : []
    for (const { endpoint, status } of staleSources) {
      const result = await receive(client, endpoint, file, acceptStale)
      if (typeof result === 'number')
        return { bytes: result, endpoint: endpoint.url, staleRevision: status?.header.revision }
      failures.set(endpoint.url, result)
    }

    const lines = [...failures].flatMap(([url, failure]) => (failure ? `${url}: ${explained(failure)}` : []))
    if (!mayBeStale && sources.some(lacksQuorum)) lines.push(noQuorumAdvice)
    throw new CommandError(lines.join('\n'))
  })
}

/**
 * Checks whether an endpoint is current: a member that completes a linearizable read has every write that was
 * acknowledged before. The client checks this itself, because etcd and older Synod releases send a snapshot without a
 * quorum. With `failFast`, a member without a leader refuses at once instead of waiting for one.
 */
async function probe(client: LocalClient, endpoint: Endpoint, failFast: boolean): Promise<Source> {
  let status: StatusResponse | undefined
  try {
    status = await client.askOne(endpoint, ...rpc('/etcdserverpb.Maintenance/Status'))
    // A learner refuses linearizable reads. A Synod learner makes the same check before it sends a snapshot.
    const isSynodLearner = status.isLearner && status.engine !== ''
    const defaultTimeout = undefined
    if (!isSynodLearner) {
      await client.askOne(
        endpoint,
        '/etcdserverpb.KV/Range',
        (out) => writeRange(out, rangeOf(Uint8Array.of(0), { countOnly: true })),
        readRangeResponse,
        defaultTimeout,
        failFast ? requireLeader : {},
      )
    }

    return { endpoint, status, failure: undefined }
  } catch (error) {
    // The client was closed because a download from another endpoint has finished, so nothing waits for this result.
    if (error instanceof Rejected) {
      const mayHaveBeenSent = false
      return { endpoint, status, failure: new GrpcError(error.code, error.message, mayHaveBeenSent) }
    }
    return { endpoint, status, failure: grpcErrorOnly(error) }
  }
}

function newestFirst(sources: readonly Source[]): Source[] {
  const applied = ({ status }: Source): number => status?.raftAppliedIndex ?? 0
  return sources.filter(({ status }) => status !== undefined).toSorted((a, b) => applied(b) - applied(a))
}

function lacksQuorum({ status, failure }: Source): boolean {
  return status !== undefined && (failure?.code === Code.unavailable || failure?.code === Code.deadlineExceeded)
}

/** Returns the size of the file, or why the member did not deliver it. */
async function receive(
  client: LocalClient,
  endpoint: Endpoint,
  file: string,
  metadata: Readonly<Record<string, string>>,
): Promise<number | GrpcError> {
  const { tls = {}, timeout } = client.options
  const channel = connect(endpoint.host, endpoint.port, { tls: endpoint.secure ? tls : undefined })
  try {
    const login = await client.logIn(endpoint)
    return await new SnapshotReceiver(channel, file, timeout, { ...metadata, ...login }).ended
  } catch (error) {
    return grpcErrorOnly(error)
  } finally {
    channel.close()
  }
}

/**
 * Writes one member's stream to a file. The stream's last message is the SHA-256 digest of all earlier ones. A
 * `GrpcError` means that the member failed, any other error that the file did.
 */
class SnapshotReceiver {
  /** Resolves with the size of the file, once it is complete, verified and synced. */
  readonly ended: Promise<number>
  private readonly stream: ClientStream
  private readonly descriptor: number
  private readonly hash: Hash = createHash('sha256')
  private readonly timeoutMs: number
  private timer: NodeJS.Timeout | undefined
  /** The last bytes that arrived: at the end, the checksum. */
  private last: Uint8Array = new Uint8Array(0)
  private bytes = 0

  constructor(channel: GrpcChannel, file: string, timeoutMs: number, metadata: Readonly<Record<string, string>>) {
    this.timeoutMs = timeoutMs
    this.descriptor = open(file)

    const { promise, resolve, reject } = withResolvers<number>()
    this.ended = promise.finally(() => {
      clearTimeout(this.timer)
      closeSync(this.descriptor)
    })
    const fail = (error: unknown): void => {
      reject(error)
      this.stream.cancel()
    }

    this.stream = channel.stream(
      path,
      {
        message: (message) => {
          try {
            this.append(decode('SnapshotResponse', message).blob)
            this.restartTimeout(fail)
          } catch (error) {
            fail(new CommandError(`${file}: ${messageOf(error)}`))
          }
        },
        ended: (error) => {
          try {
            resolve(this.finish(error))
          } catch (failure) {
            reject(failure)
          }
        },
      },
      { metadata },
    )

    this.restartTimeout(fail)
    // The request has no fields.
    this.stream.send(new Uint8Array(0))
    this.stream.end()
  }

  private restartTimeout(fail: (error: GrpcError) => void): void {
    clearTimeout(this.timer)
    const mayHaveBeenSent = true
    const silent = new GrpcError(
      Code.deadlineExceeded,
      `nothing received for ${this.timeoutMs} ms (--command-timeout)`,
      mayHaveBeenSent,
    )
    this.timer = startTimeout(() => fail(silent), this.timeoutMs)
  }

  private append(blob: Uint8Array): void {
    // Hash one message behind, so that the digest itself is left out.
    this.hash.update(this.last)
    this.last = new Uint8Array(blob)
    let written = 0
    while (written < blob.length) written += writeSync(this.descriptor, blob, written)
    this.bytes += blob.length
  }

  private finish(error: GrpcError | undefined): number {
    if (error !== undefined) throw error
    if (this.last.length !== digestBytes || !this.hash.digest().equals(this.last))
      throw new GrpcError(Code.internal, 'the snapshot does not match its checksum', true)
    fsyncSync(this.descriptor)
    return this.bytes
  }
}

function open(file: string): number {
  try {
    return openSync(file, 'w', 0o600)
  } catch (error) {
    throw new CommandError(`${file} cannot be written: ${messageOf(error)}`)
  }
}

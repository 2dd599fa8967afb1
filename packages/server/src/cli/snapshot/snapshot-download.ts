import { explained, Rejected } from '@synod/client/internal/cluster'
import type { Endpoint } from '@synod/client/internal/cluster'
import { readRangeResponse, writeRange } from 'synod/internal/wire'
import { Code, connect, GrpcError } from 'synod/internal/grpc'
import { rangeOf } from 'synod/internal/store'
import { CommandError } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { rpc } from '../../proto/codec.ts'
import type { StatusResponse } from '../../proto/message-types.ts'
import type { ClientOptions } from '../client.ts'
import { acceptStale, grpcErrorOnly, requireLeader, withLocalClient } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'

// Downloads a snapshot for `synod snapshot save`. A member that is cut off from the others may lack acknowledged
// writes, and a backup from it would silently lack them too. So each endpoint is first probed to see whether it is
// current.

export interface DownloadOptions extends ClientOptions {
  /** Accept a stale snapshot if no endpoint can reach a quorum. It is text if an environment variable has set it. */
  readonly serializable?: boolean | string
}

export interface Download {
  readonly bytes: number
  readonly endpoint: string
  /** The member's revision, if no quorum confirmed that the snapshot is current. */
  readonly staleRevision?: number | undefined
}

/** An endpoint from which a snapshot might be downloaded, with the result of probing it. */
interface Candidate {
  readonly endpoint: Endpoint
  /** Undefined if the member did not respond, or refused the user. */
  readonly status: StatusResponse | undefined
  /** Why it cannot provide a current snapshot. Undefined if nothing is known to prevent that. */
  readonly failure: GrpcError | undefined
}

const noQuorumAdvice = `No endpoint could confirm with a quorum that its data is current, so nothing was saved.
Name more members in --endpoints, or pass --serializable to accept a snapshot that may lack acknowledged writes.`

/**
 * Writes a snapshot to `file`, from the first endpoint that has every acknowledged write. If there is none, and
 * `serializable` is set, it falls back to the endpoint that has applied the most.
 */
export async function downloadSnapshot(file: string, options: DownloadOptions): Promise<Download> {
  const acceptsStale = isYes(options.serializable)

  // A `LocalClient` can log in at a member that has no quorum.
  return withLocalClient(options, async (client) => {
    // First pass: look for a current snapshot. All probes start at once, but the endpoints are used in order. If a
    // stale snapshot is acceptable, the probes do not wait for a member to find a leader.
    const probes = client.endpoints.map(async (endpoint) => probe(client, endpoint, { failFast: acceptsStale }))
    const failed: Candidate[] = []
    for (const pendingProbe of probes) {
      const candidate = await pendingProbe
      if (candidate.failure !== undefined) {
        failed.push(candidate)
        continue
      }

      const noMetadata = {}
      const sizeOrFailure = await downloadFrom(client, candidate.endpoint, file, noMetadata)
      if (typeof sizeOrFailure === 'number') return { bytes: sizeOrFailure, endpoint: candidate.endpoint.url }
      failed.push({ ...candidate, failure: sizeOrFailure })
    }

    // Second pass, only with `serializable`.
    if (acceptsStale) return downloadStale(client, file, failed)

    const advice = failed.some(lacksQuorum) ? [noQuorumAdvice] : []
    throw new CommandError([...failureLines(failuresByUrl(failed)), ...advice].join('\n'))
  })
}

/** Settles for a snapshot that may be stale, from one of the endpoints that have failed to provide a current one. */
async function downloadStale(client: LocalClient, file: string, failed: readonly Candidate[]): Promise<Download> {
  const latestFailures = failuresByUrl(failed)
  for (const { endpoint, status } of respondingNewestFirst(failed)) {
    // `acceptStale` is the request metadata that lets a member send a snapshot without a quorum.
    const sizeOrFailure = await downloadFrom(client, endpoint, file, acceptStale)
    if (typeof sizeOrFailure === 'number')
      return { bytes: sizeOrFailure, endpoint: endpoint.url, staleRevision: status?.header.revision }
    latestFailures.set(endpoint.url, sizeOrFailure)
  }
  throw new CommandError(failureLines(latestFailures).join('\n'))
}

function failuresByUrl(candidates: readonly Candidate[]): Map<string, GrpcError | undefined> {
  return new Map(candidates.map(({ endpoint, failure }) => [endpoint.url, failure]))
}

function failureLines(failures: ReadonlyMap<string, GrpcError | undefined>): string[] {
  return [...failures].flatMap(([url, failure]) => (failure ? `${url}: ${explained(failure)}` : []))
}

/**
 * Checks whether an endpoint is current, with a linearizable read: a member that completes one has every write that was
 * acknowledged before. The client has to check this itself, because etcd and older Synod releases send a snapshot even
 * without a quorum. With `failFast`, a member without a leader refuses the read at once instead of waiting for one.
 */
async function probe(client: LocalClient, endpoint: Endpoint, { failFast }: { failFast: boolean }): Promise<Candidate> {
  let status: StatusResponse | undefined
  try {
    status = await client.askOne(endpoint, ...rpc('/etcdserverpb.Maintenance/Status'))

    // A learner (a non-voting member) refuses linearizable reads. But if it runs Synod, it confirms by itself that it
    // is current before it sends a snapshot, so the read can be skipped. Only Synod names an engine in its status.
    const isSynodLearner = status.isLearner && status.engine !== ''
    if (!isSynodLearner) {
      const anyKey = Uint8Array.of(0)
      const defaultTimeout = undefined
      await client.askOne(
        endpoint,
        '/etcdserverpb.KV/Range',
        (out) => writeRange(out, rangeOf(anyKey, { countOnly: true })),
        readRangeResponse,
        defaultTimeout,
        failFast ? requireLeader : {},
      )
    }

    return { endpoint, status, failure: undefined }
  } catch (error) {
    // As soon as one endpoint has delivered the snapshot, the client is closed, which makes the probes that are still
    // running fail as `Rejected`. Nothing awaits those any more, so they must not throw: that would be an unhandled
    // rejection. Any other error is returned if it is a `GrpcError`, and rethrown by `grpcErrorOnly` if it is not.
    if (error instanceof Rejected) {
      const mayHaveBeenSent = false
      return { endpoint, status, failure: new GrpcError(error.code, error.message, mayHaveBeenSent) }
    }
    return { endpoint, status, failure: grpcErrorOnly(error) }
  }
}

/** The candidates that have reported their status, beginning with the one that has applied the most log entries. */
function respondingNewestFirst(candidates: readonly Candidate[]): Candidate[] {
  const appliedIndex = ({ status }: Candidate): number => status?.raftAppliedIndex ?? 0
  return candidates.filter(({ status }) => status !== undefined).toSorted((a, b) => appliedIndex(b) - appliedIndex(a))
}

/** A member that reports its status is running. If it is then unavailable or times out, it probably has no quorum. */
function lacksQuorum({ status, failure }: Candidate): boolean {
  return status !== undefined && (failure?.code === Code.unavailable || failure?.code === Code.deadlineExceeded)
}

/**
 * Returns the size of the saved file, or the error with which the member has failed. A problem with the file is thrown
 * instead, because another endpoint would not help with that.
 */
async function downloadFrom(
  client: LocalClient,
  endpoint: Endpoint,
  file: string,
  metadata: Readonly<Record<string, string>>,
): Promise<number | GrpcError> {
  const { tls = {}, timeout } = client.options
  const channel = connect(endpoint.host, endpoint.port, { tls: endpoint.secure ? tls : undefined })
  try {
    const loginMetadata = await client.logIn(endpoint)
    const receiver = new SnapshotReceiver(channel, file, timeout, { ...metadata, ...loginMetadata })
    return await receiver.savedBytes
  } catch (error) {
    return grpcErrorOnly(error)
  } finally {
    channel.close()
  }
}

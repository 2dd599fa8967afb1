import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { MemoryBudget } from 'synod/internal/grpc'
import type { Limits } from 'synod/internal/grpc'
import { defaultMemberOptions, defaultOperationBytes, type MemberOptions } from 'synod/internal/member'
import { memoryHere } from '../base/memory.ts'
import type { ServerConfig } from './server-config.ts'

const mebibyte = 1024 * 1024

/** The limit for a request's headers. Proxies add forwarding and tracing headers to a token of several kilobytes. */
export const headerBytesMax: number = 64 * 1024

/**
 * The transport accepts messages that exceed `--max-request-bytes` by this much, as in etcd. A request that is slightly
 * too large then gets etcd's own error instead of the transport's.
 */
const transportAllowance = 512 * 1024

/** The HTTP/2 limits of a client port. Limits that are not listed here keep the defaults of our gRPC server. */
export function clientLimits(
  config: Pick<ServerConfig, 'maxRequestBytes' | 'maxConcurrentStreams'>,
): Partial<Limits> & Pick<Limits, 'messageBytesMax'> {
  return {
    messageBytesMax: config.maxRequestBytes + transportAllowance,
    concurrentStreamsMax: config.maxConcurrentStreams,
    headerListBytesMax: headerBytesMax,
    // HTTP/2 cancels a call by resetting its stream. The limit is high because a client may cancel a whole burst of
    // calls, for example when their deadlines pass together.
    resetsPerSecondMax: 100_000,
  }
}

/**
 * The memory that client connections may hold, shared by gRPC and JSON on all ports: 512 MiB in all and 64 MiB for one
 * connection, or less on a small machine.
 */
export function clientMemoryBudget(): MemoryBudget {
  const totalBytesMax = Math.min(512 * mebibyte, memoryHere().machineBytes / 16)
  return new MemoryBudget({ totalBytesMax, connectionBytesMax: Math.min(64 * mebibyte, totalBytesMax / 4) })
}

/**
 * How long a request waits in the queue, and then for consensus, in milliseconds. As in etcd, that is 5 seconds for the
 * queue and the disks, plus two election timeouts for an election. A short election timeout does not make the queue any
 * faster, so the result is never less than the default.
 */
export function requestTimeoutOf({ electionTimeout }: Pick<ServerConfig, 'electionTimeout'>): number {
  return Math.max(defaultMemberOptions.proposals.patience, 5000 + 2 * electionTimeout)
}

/**
 * Limits the requests that wait for consensus, by their number, their total size, and the size of each. Writes and
 * reads are counted separately. The limits are generous because one connection can carry a burst of tens of thousands
 * of calls, which should queue rather than be rejected.
 */
export function pendingLimits(engine: EngineName): Partial<MemberOptions['proposals']> {
  // A sixteenth of the machine's memory, but between 64 and 256 MiB.
  const bytes = Math.max(64 * mebibyte, Math.min(256 * mebibyte, memoryHere().machineBytes / 16))
  // 38 MiB holds the largest allowed request (32 MiB) with the overhead of its encoding, and still fits in a message
  // between members (40 MiB). PBFT, the Byzantine engine, keeps the lower default.
  const operationBytes = faultModels[engine].isByzantine ? defaultOperationBytes : 38 * mebibyte
  return { operations: 100_000, bytes, operationBytes }
}

import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { MemoryBudget } from 'synod/internal/grpc'
import type { Limits } from 'synod/internal/grpc'
import { defaultOperationBytes, type MemberOptions } from 'synod/internal/member'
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

/** The limits of HTTP/2 on a client port, where they differ from the library's defaults. */
export function clientLimits(
  config: Pick<ServerConfig, 'maxRequestBytes' | 'maxConcurrentStreams'>,
): Partial<Limits> & Pick<Limits, 'messageBytesMax'> {
  return {
    messageBytesMax: config.maxRequestBytes + transportAllowance,
    concurrentStreamsMax: config.maxConcurrentStreams,
    headerListBytesMax: headerBytesMax,
    // A client may cancel a whole burst of calls, for example when their deadlines pass together.
    resetsPerSecondMax: 100_000,
  }
}

/** The memory that client connections may hold, shared by gRPC and JSON on all ports. Less on a small machine. */
export function clientMemoryBudget(): MemoryBudget {
  const totalBytesMax = Math.min(512 * mebibyte, memoryHere().machineBytes / 16)
  return new MemoryBudget({ totalBytesMax, connectionBytesMax: Math.min(64 * mebibyte, totalBytesMax / 4) })
}

/**
 * Limits on the writes, and separately on the reads, that wait for consensus. One connection can carry a burst of tens
 * of thousands of calls, which should queue rather than be rejected.
 */
export function pendingLimits(engine: EngineName): Partial<MemberOptions['proposals']> {
  const bytes = Math.max(64 * mebibyte, Math.min(256 * mebibyte, memoryHere().machineBytes / 16))
  // The largest request and its encoding's overhead fit in a peer frame of 40 MiB. PBFT has a lower limit of its own.
  const operationBytes = faultModels[engine].isByzantine ? defaultOperationBytes : 38 * mebibyte
  return { operations: 100_000, bytes, operationBytes }
}

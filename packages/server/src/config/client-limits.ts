import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { MemoryBudget } from 'synod/internal/grpc'
import type { Limits } from 'synod/internal/grpc'
import { defaultOperationBytes, type MemberOptions } from 'synod/internal/member'
import { memoryHere } from '../base/memory.ts'
import type { ServerConfig } from './server-config.ts'

const mebibyte = 1024 * 1024

/** Proxies add forwarding and tracing headers to a token that may itself be several kilobytes long. */
export const headerBytesMax: number = 64 * 1024

/** How far a message may exceed the request limit at the transport. As in etcd, so that clients get etcd's error. */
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

/** One budget for all client ports, over gRPC and JSON. It is smaller on a machine with little memory. */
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

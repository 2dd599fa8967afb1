import { emptyHeader, readHeader } from './response-header.ts'
import type { ResponseHeader } from './response-header.ts'
import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'

// The protobuf codecs for etcd's Lease service. A lease expires after its time to live (TTL), unless it is kept alive.
// The numbers in the calls are the field numbers in etcd's rpc.proto.
//
// Reading: `input.next()` returns the number of the next field, or 0 at the end of the message. A nested message is
// read between `enter` and `leave`.
//
// Writing: `ProtoWriter` fills its buffer backward. So fields are written in descending order, and lists from their
// last element. A nested message is written between `begin` and `end`, and `end` takes the field number.

// The server's side

/** Reads the ID from a LeaseRevokeRequest or a LeaseKeepAliveRequest. */
export function readLeaseId(input: ProtoReader): bigint {
  let id = 0n
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) id = input.int64()
    else input.skip()
  }
  return id
}

/** etcdserverpb.LeaseTimeToLiveRequest */
export interface TimeToLiveRequest {
  readonly id: bigint
  /** Whether the response should list the lease's keys. */
  readonly keys: boolean
}

export function readTimeToLive(input: ProtoReader): TimeToLiveRequest {
  let id = 0n
  let keys = false
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) id = input.int64()
    else if (field === 2) keys = input.flag()
    else input.skip()
  }
  return { id, keys }
}

/** Writes all fields of a LeaseTimeToLiveResponse except its header. Both TTLs are in seconds. */
export function writeTimeToLive(
  out: ProtoWriter,
  id: bigint,
  remainingTtl: number,
  grantedTtl: number,
  keys: readonly Uint8Array[],
): void {
  for (const key of keys.toReversed()) out.element(5, key)
  out.number(4, grantedTtl)
  out.number(3, remainingTtl)
  out.bigint(2, id)
}

/** Writes all fields of a LeaseLeasesResponse except its header. */
export function writeLeases(out: ProtoWriter, ids: readonly bigint[]): void {
  for (const id of ids.toReversed()) {
    // Each ID is wrapped in a nested LeaseStatus message.
    const mark = out.begin()
    out.bigint(1, id)
    out.end(2, mark)
  }
}

/** Writes all fields of a LeaseKeepAliveResponse except its header. A TTL of 0 means that the lease is gone. */
export function writeKeepAlive(out: ProtoWriter, id: bigint, seconds: number): void {
  out.number(3, seconds)
  out.bigint(2, id)
}

// The client's side

/** Writes a LeaseGrantRequest. The TTL is in seconds, and an ID of 0 lets the server choose one. */
export function writeLeaseGrant(out: ProtoWriter, { ttl, id }: { readonly ttl: number; readonly id: bigint }): void {
  out.bigint(2, id)
  out.number(1, ttl)
}

/** Writes a LeaseRevokeRequest or a LeaseKeepAliveRequest. */
export function writeLeaseId(out: ProtoWriter, id: bigint): void {
  out.bigint(1, id)
}

export function writeTimeToLiveRequest(out: ProtoWriter, { id, keys }: TimeToLiveRequest): void {
  out.flag(2, keys)
  out.bigint(1, id)
}

/**
 * A LeaseGrantResponse, a LeaseKeepAliveResponse or a LeaseTimeToLiveResponse. They share their first three fields, so
 * one reader serves for all. Times are in seconds.
 */
export interface LeaseAnswer {
  readonly header: ResponseHeader
  readonly id: bigint
  /** The remaining TTL. Zero or less means that the lease has expired or was revoked. */
  readonly ttl: number
  /** The TTL that the lease was granted with. Only in a LeaseTimeToLiveResponse. */
  readonly granted: number
  /** The keys that are attached to the lease. Only in a LeaseTimeToLiveResponse. */
  readonly keys: readonly Uint8Array[]
}

export function readLeaseAnswer(input: ProtoReader): LeaseAnswer {
  let header = emptyHeader
  let id = 0n
  let ttl = 0
  let granted = 0
  const keys: Uint8Array[] = []
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field === 1) header = readHeader(input)
    else if (field === 2) id = input.int64()
    else if (field === 3) ttl = input.number()
    else if (field === 4) granted = input.number()
    else if (field === 5) keys.push(input.bytes())
    else input.skip()
  }
  return { header, id, ttl, granted, keys }
}

/** Reads the IDs from a LeaseLeasesResponse. */
export function readLeases(input: ProtoReader): bigint[] {
  const ids: bigint[] = []
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field !== 2) {
      input.skip()
      continue
    }

    // Field 2 is a nested LeaseStatus message. It has the ID in field 1, which is where `readLeaseId` expects it.
    const outer = input.enter()
    ids.push(readLeaseId(input))
    input.leave(outer)
  }
  return ids
}

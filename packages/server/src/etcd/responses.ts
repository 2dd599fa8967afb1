import { ProtoWriter } from 'synod/internal/wire'
import { write } from '../proto/codec.ts'
import type { Encodable, MessageName } from '../proto/message-types.ts'
import type { LocalMember } from './local-member.ts'
import { StepQueue } from './step-queue.ts'

/**
 * Limits a response to about half as much heap as the store may use. A key-value pair in a response takes about 500
 * bytes, so one pair is allowed for every 1024 bytes of the store's heap limit.
 */
const heapBytesPerPair = 1024
/** The lowest `pairsMax`, however small the heap is. */
const pairsInAnyHeap = 4096

/** In every response, the header is field 1. */
const headerFieldNumber = 1
/** The protobuf field numbers of etcd's `ResponseHeader`. */
const headerFields = { clusterId: 1, memberId: 2, revision: 3, raftTerm: 4 } as const

/**
 * Encodes the responses of etcd's API, each with the header that names the cluster, the member and the revision. All
 * responses share one buffer, so an encoded response is valid only until the next one is begun.
 *
 * `ProtoWriter` fills its buffer from the end to the start. Fields are therefore written in reverse order here.
 */
export class Responses {
  /** One buffer for all responses: the transport copies what it is given. */
  readonly out: ProtoWriter = new ProtoWriter()
  /**
   * The most key-value pairs that a response may have if it must be in memory all at once. That applies to a sorted
   * range, and to any response that is not built in `steps`.
   */
  readonly pairsMax: number
  /** Builds large responses a little at a time, so that other calls are served in between. */
  readonly steps: StepQueue = new StepQueue()
  private readonly member: LocalMember
  /** The encoded cluster ID and member ID, which are the same in every header. */
  private readonly ids: Uint8Array

  constructor(member: LocalMember, storeHeapBytes: number) {
    this.member = member
    this.pairsMax = Math.max(pairsInAnyHeap, Math.floor(storeHeapBytes / heapBytesPerPair))

    const out = this.begin()
    out.bigint(headerFields.memberId, BigInt(`0x${member.identity.self}`))
    out.bigint(headerFields.clusterId, BigInt(`0x${member.identity.cluster}`))
    this.ids = out.finish().slice()
  }

  /** `revision` goes into the header, and defaults to the current one. */
  encode<Name extends MessageName>(name: Name, body: Encodable<Name>, revision?: number): Uint8Array {
    write(this.begin(), name, body)
    return this.finish(revision)
  }

  /** Starts a response whose body the caller writes by hand, which is faster than `encode`. `finish` completes it. */
  begin(): ProtoWriter {
    return this.out.reset()
  }

  finish(revision: number = this.member.store.revision): Uint8Array {
    this.writeHeader(revision)
    return this.out.finish()
  }

  /** Writes the header. Call this after the body, so that the header comes first in the response. */
  writeHeader(revision: number): void {
    const { out } = this
    // The header is a nested message: `end` wraps all that is written since `begin` in one field.
    const mark = out.begin()
    out.number(headerFields.raftTerm, this.member.replica.status.term)
    out.number(headerFields.revision, revision)
    out.raw(this.ids)
    out.end(headerFieldNumber, mark)
  }
}

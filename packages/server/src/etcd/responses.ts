import { ProtoWriter } from 'synod/internal/wire'
import { write } from '../proto/codec.ts'
import type { Encodable, MessageName } from '../proto/message-types.ts'
import type { LocalMember } from './local-member.ts'
import { StepQueue } from './step-queue.ts'

/**
 * `pairsMax` allows one pair for this many bytes of the store's heap limit. A pair takes about 500 bytes, so a response
 * may take half as much heap as the store.
 */
const heapBytesPerPair = 1024
/** The lowest `pairsMax`, however small the heap is. */
const pairsInAnyHeap = 4096

/** The protobuf field numbers of etcd's `ResponseHeader`. */
const headerFields = { clusterId: 1, memberId: 2, revision: 3, raftTerm: 4 } as const

/** Encodes the responses of etcd's API with their header. The result is valid until the next response is begun. */
export class Responses {
  /** One buffer for all responses: the transport copies what it is given. */
  readonly out: ProtoWriter = new ProtoWriter()
  /** The maximum number of key-value pairs in a sorted range, or in a response that is not read in steps. */
  readonly pairsMax: number
  /** The responses that are being built in steps. */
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

  /** For the codecs of the hot path: write the body to the result, and then call `finish`. */
  begin(): ProtoWriter {
    return this.out.reset()
  }

  finish(revision: number = this.member.store.revision): Uint8Array {
    this.writeHeader(revision)
    return this.out.finish()
  }

  /** The header is field 1, and is written last because the writer goes backwards. */
  writeHeader(revision: number): void {
    const { out } = this
    const mark = out.begin()
    out.number(headerFields.raftTerm, this.member.replica.status.term)
    out.number(headerFields.revision, revision)
    out.raw(this.ids)
    out.end(1, mark)
  }
}

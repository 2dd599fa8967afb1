import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'

// The protobuf codec for the header that begins each of etcd's responses. The numbers are the field numbers in etcd's
// rpc.proto. `ProtoWriter` works backward, so fields are written in descending order. The header is a nested message,
// so it is read between `enter` and `leave`, and written between `begin` and `end`.

/** etcdserverpb.ResponseHeader */
export interface ResponseHeader {
  readonly clusterId: bigint
  readonly memberId: bigint
  readonly revision: number
  readonly raftTerm: number
}

/** A header without any values. */
export const emptyHeader: ResponseHeader = {
  clusterId: 0n,
  memberId: 0n,
  revision: 0,
  raftTerm: 0,
}

/** Writes field 1 of every response. */
export function writeHeader(out: ProtoWriter, header: ResponseHeader): void {
  const mark = out.begin()
  out.number(4, header.raftTerm)
  out.number(3, header.revision)
  out.bigint(2, header.memberId)
  out.bigint(1, header.clusterId)
  out.end(1, mark)
}

/** Inside a transaction, an operation's header has only the revision. */
export function writeRevisionHeader(out: ProtoWriter, revision: number): void {
  const mark = out.begin()
  out.number(3, revision)
  out.end(1, mark)
}

export function readHeader(input: ProtoReader): ResponseHeader {
  const outer = input.enter()
  let { clusterId, memberId, revision, raftTerm } = emptyHeader
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        clusterId = input.uint64()
        break
      case 2:
        memberId = input.uint64()
        break
      case 3:
        revision = input.number()
        break
      case 4:
        raftTerm = input.number()
        break
      default:
        input.skip()
    }
  }
  input.leave(outer)
  return { clusterId, memberId, revision, raftTerm }
}

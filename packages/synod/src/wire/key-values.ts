import type { KeyValue } from './requests.ts'
import { noBytes } from './protobuf.ts'
import type { ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'

// The protobuf codec for etcd's mvccpb.KeyValue, which responses and watch events contain. The numbers are the field
// numbers in etcd's kv.proto. `ProtoWriter` works backward, so fields are written in descending order.

/** Writes a KeyValue as the nested message `field`. `writeKeyValueFields` writes it as a message by itself. */
export function writeKeyValue(out: ProtoWriter, field: number, kv: KeyValue): void {
  const mark = out.begin()
  writeKeyValueFields(out, kv)
  out.end(field, mark)
}

export function writeKeyValueFields(out: ProtoWriter, kv: KeyValue): void {
  out.bigint(6, kv.lease)
  out.bytes(5, kv.value)
  out.number(4, kv.version)
  out.number(3, kv.modRevision)
  out.number(2, kv.createRevision)
  out.bytes(1, kv.key)
}

/** Reads a KeyValue that is a nested message. `readKeyValueFields` reads one that is a message by itself. */
export function readKeyValue(input: ProtoReader): KeyValue {
  const outer = input.enter()
  const kv = readKeyValueFields(input)
  input.leave(outer)
  return kv
}

export function readKeyValueFields(input: ProtoReader): KeyValue {
  let key = noBytes
  let createRevision = 0
  let modRevision = 0
  let version = 0
  let value = noBytes
  let lease = 0n
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        key = input.bytes()
        break
      case 2:
        createRevision = input.number()
        break
      case 3:
        modRevision = input.number()
        break
      case 4:
        version = input.number()
        break
      case 5:
        value = input.bytes()
        break
      case 6:
        lease = input.int64()
        break
      default:
        input.skip()
    }
  }
  return { key, createRevision, modRevision, version, value, lease }
}

import { interval, keyText } from 'synod/internal/store'
import { ProtoReader } from 'synod/internal/wire'
import { prefixBytesMax, prefixOfKey, prefixOfRange } from '../../etcd/load/key-prefix.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { Rpc } from '../../etcd/rpc-row.ts'

// Finds the key prefix under which the load tables count a sampled message, which is given as encoded protobuf.

/**
 * The key prefix that a request is counted under. For a transaction, that is the prefix of its first read or write, or
 * of its first comparison if it has neither.
 */
export function prefixOfRequest({ config }: Needs<'config'>, rpc: Rpc, message: Uint8Array): string | undefined {
  const { keys, operations } = rpc.summarize(config, message)
  const first = keys ?? operations?.find(({ type }) => type !== 'compare') ?? operations?.[0]
  return first && prefixOfRange(interval(truncated(first.key), truncated(first.rangeEnd)))
}

/** A batch of encoded watch events is counted under the key of its first event. Only that key is decoded. */
export function prefixOfEvents(events: Uint8Array): string | undefined {
  const input = new ProtoReader(events)
  // `next` moves to the next field and returns its number, or 0 at the end. `enter` descends into a nested message.
  if (input.next() === 0) return undefined
  input.enter()

  // Within the event, find `kv`, whose first field is the key.
  const kvField = 2
  while (input.next() !== kvField) input.skip()
  input.enter()
  input.next()
  return prefixOfKey(keyText(truncated(input.bytes())))
}

/**
 * Cuts off the part of a long key that cannot affect its prefix.
 *
 * One byte more than the longest prefix is kept. The range of all keys with a prefix, such as `a/`, has an end of the
 * same length, `a0`. If a longer end were cut to the length of a prefix, it could be mistaken for such an end.
 */
function truncated(key: Uint8Array): Uint8Array {
  return key.subarray(0, prefixBytesMax + 1)
}

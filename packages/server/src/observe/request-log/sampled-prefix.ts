import { interval, keyText } from 'synod/internal/store'
import { ProtoReader } from 'synod/internal/wire'
import { prefixBytesMax, prefixOfKey, prefixOfRange } from '../../etcd/load/key-prefix.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { Rpc } from '../../etcd/rpc-row.ts'

// The load report samples messages, and groups them by key prefix: for example, `users/42/name` counts under `users/`.
// This file finds the prefix for a message, which is given as encoded protobuf.

/**
 * The key prefix that a request is counted under. For a transaction, that is the prefix of its first read or write, or
 * of its first comparison if it has neither.
 */
export function prefixOfRequest({ config }: Needs<'config'>, rpc: Rpc, message: Uint8Array): string | undefined {
  // The summary has `operations` for a transaction, and `keys` for any other request that names keys.
  const { keys, operations } = rpc.summarize(config, message)
  const range = keys ?? operations?.find(({ type }) => type !== 'compare') ?? operations?.[0]
  if (range === undefined) return undefined

  return prefixOfRange(interval(truncated(range.key), truncated(range.rangeEnd)))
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
 * One byte more than the longest prefix is kept. To see why, suppose that prefixes had at most two bytes. The range
 * from `a/` up to `a0` has only keys with the prefix `a/`, but the range up to `a0z` has others too. Cutting `a0z` to
 * two bytes would hide that difference.
 */
function truncated(key: Uint8Array): Uint8Array {
  return key.subarray(0, prefixBytesMax + 1)
}

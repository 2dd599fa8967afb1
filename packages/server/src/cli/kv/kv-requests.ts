import { prefixEnd } from '@synod/client/internal/cluster'
import { noBytes, range } from 'synod/internal/wire'
import type { DeleteRangeRequest, PutRequest, RangeRequest } from 'synod/internal/store'
import { UsageError } from '../../base/exit.ts'
import { leaseId } from '../lease/lease-id.ts'

// Converts the flags of put, get and del to requests, both on the command line and in a transaction.

export interface PutFlags {
  readonly lease?: string
  readonly prevKv?: boolean
  readonly ignoreValue?: boolean
  readonly ignoreLease?: boolean
}

export interface IntervalFlags {
  readonly prefix?: boolean
  readonly fromKey?: boolean
}

export interface GetFlags extends IntervalFlags {
  readonly rev?: number
  readonly limit?: number
  readonly keysOnly?: boolean
  readonly countOnly?: boolean
  readonly serializable?: boolean
  readonly sortBy?: keyof typeof sortTargets
  readonly order?: keyof typeof sortOrders
  /** etcdctl's flag: `l` is linearizable, and `s` serializable. */
  readonly consistency?: 'l' | 's'
}

export interface DelFlags extends IntervalFlags {
  readonly prevKv?: boolean
}

/** A key or a value. The command line gives text. A transaction gives bytes, because it has decoded escapes. */
type Word = string | Uint8Array

// The enum values of etcd's API for `--sort-by` and `--order`.
const sortTargets = { KEY: 0, VERSION: 1, CREATE: 2, MODIFY: 3, VALUE: 4 } as const
const sortOrders = { ASCEND: 1, DESCEND: 2 } as const

function bytes(word: Word): Uint8Array {
  return typeof word === 'string' ? new TextEncoder().encode(word) : word
}

/** The range that `<key>`, `[end]`, `--prefix` and `--from-key` together describe. */
export function intervalOf(
  key: Word,
  end: Word | undefined,
  { prefix = false, fromKey = false }: IntervalFlags,
): Pick<RangeRequest, 'key' | 'rangeEnd'> {
  const waysToEndRange = [end !== undefined, prefix, fromKey].filter(Boolean).length
  if (waysToEndRange > 1) throw new UsageError('give only one of --prefix, --from-key and a range end')

  // In the API, an empty range end selects just the one key.
  if (!prefix && !fromKey) return { key: bytes(key), rangeEnd: end === undefined ? noBytes : bytes(end) }

  // The API has no empty key, so a range from the very beginning starts at the lowest possible key: one zero byte.
  const firstKey = key.length === 0 ? Uint8Array.of(0) : bytes(key)
  if (prefix) return { key: firstKey, rangeEnd: prefixEnd(bytes(key)) }

  // `--from-key`. As a range end, one zero byte has the special meaning "no upper limit".
  return { key: firstKey, rangeEnd: Uint8Array.of(0) }
}

export function putRequest(key: Word, value: Word | undefined, flags: PutFlags): PutRequest {
  const { lease, prevKv = false, ignoreValue = false, ignoreLease = false } = flags
  if (ignoreValue && value !== undefined) throw new UsageError('give a value or --ignore-value, not both')
  if (ignoreLease && lease !== undefined) throw new UsageError('give --lease or --ignore-lease, not both')

  return {
    type: 'put',
    key: bytes(key),
    value: bytes(value ?? noBytes),
    lease: lease === undefined ? 0n : leaseId(lease, '--lease'),
    prevKv,
    ignoreValue,
    ignoreLease,
  }
}

export function getRequest(key: Word, end: Word | undefined, flags: GetFlags): RangeRequest {
  const interval = intervalOf(key, end, flags)
  const defaults = range(interval.key)

  // In the API, 0 selects the default of each numeric field: the latest revision, no limit, and the order of the keys.
  return {
    ...defaults,
    rangeEnd: interval.rangeEnd,
    revision: flags.rev ?? 0,
    limit: flags.limit ?? 0,
    keysOnly: flags.keysOnly === true,
    countOnly: flags.countOnly === true,
    serializable: flags.serializable === true || flags.consistency === 's',
    sortTarget: flags.sortBy === undefined ? 0 : sortTargets[flags.sortBy],
    sortOrder: flags.order === undefined ? 0 : sortOrders[flags.order],
  }
}

export function delRequest(key: Word, end: Word | undefined, flags: DelFlags): DeleteRangeRequest {
  return { type: 'deleteRange', ...intervalOf(key, end, flags), prevKv: flags.prevKv === true }
}

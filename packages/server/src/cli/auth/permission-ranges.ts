import { printable } from 'synod/internal/core'
import { permissionTypes, rootName } from 'synod/internal/store'
import type { Permission } from 'synod/internal/store'
import { UsageError } from '../../base/exit.ts'
import { isYes } from '../../config/options.ts'
import { noBytes } from 'synod/internal/wire'
import type { ClientOptions } from '../client.ts'
import { prefixEnd } from '@synod/client/internal/cluster'
import { named } from '../../terminal/output.ts'

// Converts a role's permissions and their key ranges: from the command line to etcd's API, and from there to output.

/** The index of a name is its permission type on the wire. */
export const permissionNames: readonly string[] = ['read', 'write', 'readwrite']

/** `named` makes a JSON field from bytes, which need not be valid text. A single key has no `rangeEnd`. */
export function permissionJson({ type, key, rangeEnd }: Permission): object {
  const permission = permissionNames[type]
  return { permission, ...named('key', key), ...(rangeEnd.length === 0 ? {} : named('rangeEnd', rangeEnd)) }
}

/** Formats a role as etcdctl does. A read-write permission is listed under both headings. */
export function roleText(name: string, permissions: readonly Permission[]): string {
  const readable = permissions.filter(({ type }) => type !== permissionTypes.write)
  const writable = permissions.filter(({ type }) => type !== permissionTypes.read)

  // The root role may access all keys without having any permission.
  const isUnrestricted = name === rootName && permissions.length === 0
  const rangeLines = (listed: readonly Permission[]): string[] =>
    isUnrestricted ? ['\t[, <open ended>'] : listed.map((permission) => `\t${printable(rangeText(permission))}`)

  return [`Role ${printable(name)}`, 'KV Read:', ...rangeLines(readable), 'KV Write:', ...rangeLines(writable)].join(
    '\n',
  )
}

/** Formats a single key, or a half-open range such as `[a, b)`. A zero byte as start or end means "no limit". */
export function rangeText({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string {
  const from = Buffer.from(key).toString()
  const to = Buffer.from(rangeEnd).toString()
  if (rangeEnd.length === 0) return from
  if (to === '\0') return `[${from === '\0' ? '' : from}, <open ended>`

  const isPrefix = Buffer.compare(prefixEnd(key), rangeEnd) === 0
  return isPrefix ? `[${from}, ${to}) (prefix ${from})` : `[${from}, ${to})`
}

export interface RangeOptions extends ClientOptions {
  readonly prefix?: boolean | string
  readonly fromKey?: boolean | string
}

/** Converts the command's arguments to a key range of etcd's API. An empty `rangeEnd` selects the single key. */
export function rangeOf(
  key: string,
  rangeEnd: string | undefined,
  options: RangeOptions,
): Pick<Permission, 'key' | 'rangeEnd'> {
  const prefix = isYes(options.prefix)
  const fromKey = isYes(options.fromKey)
  if ([prefix, fromKey, rangeEnd !== undefined].filter(Boolean).length > 1)
    throw new UsageError('give only one of --prefix, --from-key and a range end')

  // In etcd's API, a zero byte means "from the first key" as the start, and "to the last key" as the end.
  const isAllKeys = key === '' && (prefix || fromKey)
  if (isAllKeys) return { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }

  const start = Buffer.from(key)
  if (fromKey) return { key: start, rangeEnd: Uint8Array.of(0) }
  if (prefix) return { key: start, rangeEnd: prefixEnd(start) }
  return { key: start, rangeEnd: rangeEnd === undefined ? noBytes : Buffer.from(rangeEnd) }
}

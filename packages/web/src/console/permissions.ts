// Works out from a user's roles which keys the console should offer to read or change. The member enforces the
// permissions in any case.

import type { Api } from './api.ts'
import { base64Of, bytesOf, prefixEnd, type Base64 } from './bytes.ts'

/**
 * A role's permission for one key, or for the keys from `key` up to `range_end`. An end of `\0` means no upper bound.
 */
export interface Permission {
  /** Default: READ. */
  readonly permType?: string
  readonly key?: Base64
  readonly range_end?: Base64
}

interface Grants {
  readonly roles: readonly string[]
  readonly permissions: readonly Permission[]
}

async function grantsOf(api: Api, user: string): Promise<Grants> {
  const { roles = [] } = await api.ask<{ roles?: readonly string[] }>('auth/user/get', { name: user })
  const granted = await Promise.all(
    roles.map(async (role) => api.ask<{ perm?: readonly Permission[] }>('auth/role/get', { role })),
  )
  return { roles, permissions: granted.flatMap(({ perm = [] }) => perm) }
}

/** The permissions that let a user read keys. Without a user, there are no roles to look up. */
export async function readPermissionsOf(api: Api, user: string | undefined): Promise<readonly Permission[]> {
  if (user === undefined) return []

  const { permissions } = await grantsOf(api, user)
  // READ and READWRITE both allow reading.
  return permissions.filter(({ permType }) => permType !== 'WRITE')
}

/** Which keys a permission covers: one `key`, a `prefix`, `all` keys, all `from` a key on, or some other `range`. */
export function scopeOf({ key = '', range_end: end = '' }: Permission): 'key' | 'prefix' | 'all' | 'from' | 'range' {
  if (end === '') return 'key'
  // Without an upper bound, the range covers everything if it starts at the empty key or at `\0`, the lowest key.
  if (atob(end) === '\0') return key === '' || key === end ? 'all' : 'from'
  return end === base64Of(prefixEnd(bytesOf(key))) ? 'prefix' : 'range'
}

/**
 * Whether the console should offer to change this key. Without a user, as when authentication is disabled, there are no
 * roles to restrict it, so the change is offered and the member decides.
 */
export async function mayChange(api: Api, user: string | undefined, key: Base64): Promise<boolean> {
  if (user === undefined) return true

  const { roles, permissions } = await grantsOf(api, user)
  return roles.includes('root') || permissions.some((permission) => allowsWrite(permission, key))
}

/** Whether one permission allows writing a key. An empty `range_end` means that it covers only its own key. */
export function allowsWrite({ permType, key: first = '', range_end: end = '' }: Permission, key: Base64): boolean {
  if (permType !== 'WRITE' && permType !== 'READWRITE') return false
  if (end === '') return key === first

  // Binary strings compare in the same order as the keys' bytes.
  const wanted = atob(key)
  const from = atob(first)
  const to = atob(end)
  return wanted >= from && (to === '\0' || wanted < to)
}

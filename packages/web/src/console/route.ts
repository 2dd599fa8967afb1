import { binaryOf, bytesOf, type Base64 } from './bytes.ts'

// A key can be any bytes, which this file handles in two forms: base64, as in a `Route`, and a "binary string" with one
// character for each byte, which can be searched and sliced. `atob` converts base64 to a binary string, and `btoa`
// back.

export const views = ['cluster', 'keys', 'leases', 'users', 'alarms', 'load', 'backups'] as const

/** What the console shows. It is kept in the URL's fragment, so that it can be bookmarked and shared. */
export interface Route {
  readonly view: (typeof views)[number]
  /** The prefix of the keys that are listed. The default is the folder of `key`, or else all keys. */
  readonly prefix?: Base64 | undefined
  /** The key that is open. */
  readonly key?: Base64 | undefined
  readonly search?: string | undefined
  /** Whether the form for a new key is open. */
  readonly isNew?: boolean
}

/** For example `#/keys?key=/config/app.yaml`. */
export function hrefOf({ view, prefix, key, search = '', isNew = false }: Route): string {
  const fields: string[] = []
  // The prefix is left out if it is the default, which is the key's folder.
  if (prefix !== undefined && prefix !== folderOf(key ?? '')) fields.push(`prefix=${percentEncode(atob(prefix))}`)
  if (search !== '') fields.push(`search=${percentEncode(binaryOf(search))}`)
  if (key !== undefined) fields.push(`key=${percentEncode(atob(key))}`)
  if (isNew) fields.push('new')

  return fields.length === 0 ? `#/${view}` : `#/${view}?${fields.join('&')}`
}

/** The inverse of `hrefOf`: parses `#/VIEW?LABEL=VALUE&…`. An unknown view leads to the cluster view. */
export function routeOf(hash: string): Route {
  const [, name, query = ''] = /^#\/(\w*)\??(.*)$/s.exec(hash) ?? []
  // Maps each label to its value in base64. `URLSearchParams` would damage the bytes that are not UTF-8.
  const fields = new Map(
    query.split('&').map((field) => {
      const [, label = '', value = ''] = /^([^=]*)=?(.*)$/s.exec(field) ?? []
      return [label, btoa(percentDecode(value))]
    }),
  )

  const key = fields.get('key') === '' ? undefined : fields.get('key')
  return {
    view: views.find((view) => view === name) ?? 'cluster',
    prefix: fields.get('prefix') ?? folderOf(key ?? ''),
    key,
    search: new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytesOf(fields.get('search') ?? '')),
    isNew: fields.has('new'),
  }
}

/** Everything up to the last slash. */
function folderOf(key: Base64): Base64 {
  const binary = atob(key)
  return btoa(binary.slice(0, binary.lastIndexOf('/') + 1))
}

/** The folder that contains a prefix. */
export function parentOf(prefix: Base64): Base64 {
  return folderOf(btoa(atob(prefix).replace(/\/$/, '')))
}

/** Unlike `encodeURIComponent`, this works on bytes, because a key need not be UTF-8. */
function percentEncode(binary: string): string {
  return binary.replaceAll(/[^\w/.:@~-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`)
}

/** The inverse of `percentEncode`. A `%` without two hexadecimal digits stays as it is. */
function percentDecode(text: string): string {
  return binaryOf(text).replaceAll(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}

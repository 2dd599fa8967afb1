import { useEffect, useState } from 'preact/hooks'
import { Failed, type Api, type RangeRequest } from '../api.ts'
import { storeVersion } from '../cluster.ts'
import { searchKeys } from '../key-search.ts'
import { listPages, type Listing, type Row } from './listing.ts'
import type { ViewProps } from '../parts.tsx'
import { readPermissionsOf, scopeOf, type Permission } from '../permissions.ts'
import { readableKeys } from './readable-keys.ts'
import { useQuery, type Query } from '../use-query.ts'

/**
 * The `rows` of the list, each a key or a folder. If there are more, `next` is the key at which they begin. `count` is
 * the number of keys with the prefix. Keys and prefixes are bytes, which the page keeps in base64.
 */
export interface ListedKeys extends Listing {
  /** For a search, the number of keys that were examined. */
  readonly searched?: number
  /** The user may read only some keys with this prefix. The others are neither listed nor counted. */
  readonly isPartial?: boolean
  /** The user may not read this prefix. The rows are what the user may read instead. */
  readonly isForbidden?: boolean
}

/**
 * Loads the list of keys for the prefix and the search text in the URL. Returns the query, and a function that extends
 * the list by a page. Whenever the store changes, all pages that are shown are read again.
 */
export function useKeys({ api, cluster, route }: ViewProps): readonly [Query<ListedKeys>, showMore: () => void] {
  const { prefix = '', search = '' } = route
  const listId = `${prefix} ${search}`

  // The number of pages is stored together with the list that it belongs to, so that another list starts at one page.
  const [paging, setPaging] = useState({ listId, pages: 1 })
  const pages = paging.listId === listId ? paging.pages : 1

  const listFrom = async (source: Pick<Api, 'range'>): Promise<ListedKeys> =>
    search === '' ? listPages(source, prefix, pages) : searchKeys(source, prefix, search, pages)

  const read = async (signal: AbortSignal): Promise<ListedKeys> => {
    const store = { range: async (request: RangeRequest) => api.range(request, signal) }
    try {
      return await listFrom(store)
    } catch (error) {
      if (!(error instanceof Failed && error.isForbidden)) throw error
    }

    const permissions = await readPermissionsOf(api, cluster.user)
    const readable = await listFrom(readableKeys(store, permissions))
    if (readable.count > 0) return { ...readable, isPartial: true }
    return { rows: permissions.flatMap(suggestedRows), next: undefined, count: 0, isForbidden: true }
  }

  // The query calls `read` for each new `name`, and again whenever the `version` changes. A search waits briefly before
  // it starts, because the user may still be typing.
  const query = useQuery(read, { name: listId, version: storeVersion(cluster), delayMs: search === '' ? 0 : 200 })

  // Asking for another page changes neither the name nor the version, so the query must be told to read again. That
  // happens in an effect, because `read` sees the new number of pages only after the next render.
  useEffect(() => {
    if (paging.pages > 1) void query.refresh()
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- must run only when the user asks for another page
  }, [paging])

  const showMore = (): void => setPaging({ listId, pages: pages + 1 })
  return [query, showMore]
}

/** A row can link only to a folder or to one key, so a permission for any other range gets none. */
function suggestedRows(permission: Permission): Row[] {
  const scope = scopeOf(permission)
  return scope === 'key' || scope === 'prefix' ? [{ key: permission.key ?? '', isFolder: scope === 'prefix' }] : []
}

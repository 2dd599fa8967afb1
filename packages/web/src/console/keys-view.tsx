import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { Failed, storeVersion, type Cluster } from './api.ts'
import { base64OfText, bytesOf, shownKey, textOf, type Base64 } from './bytes.ts'
import type { Drafts } from './drafts.ts'
import { Entry } from './entry.tsx'
import { counted, number } from './format.ts'
import { listPages, searchKeys, type Listing, type Row } from './listing.ts'
import { navigate } from './navigation.ts'
import { NewKey } from './new-key.tsx'
import { SearchField, type ViewProps } from './parts.tsx'
import { readableRows } from './permissions.ts'
import { hrefOf, parentOf, type Route } from './route.ts'
import { useQuery, type Query } from './use-query.ts'

interface Found extends Listing {
  /** For a search, the number of keys that were examined. */
  readonly searched?: number
  /** The user may not read this prefix. The rows are what the user may read instead. */
  readonly isForbidden?: boolean
}

/** The listed keys. All pages that are shown are read again when the store changes. */
function useKeys({ api, cluster, route }: ViewProps): readonly [Query<Found>, showMore: () => void] {
  const { prefix = '', search = '' } = route
  const name = `${prefix} ${search}`
  // The number of pages belongs to one prefix and search (`name`), and returns to 1 when those change.
  const [paging, setPaging] = useState({ name, pages: 1 })
  const pages = paging.name === name ? paging.pages : 1

  const read = async (signal: AbortSignal): Promise<Found> => {
    const source = { range: async (request: object) => api.range(request, signal) }
    try {
      return await (search === '' ? listPages(source, prefix, pages) : searchKeys(source, prefix, search, pages))
    } catch (error) {
      if (!(error instanceof Failed && error.status === 403)) throw error
      return { rows: await readableRows(api, cluster.user), next: undefined, count: 0, isForbidden: true }
    }
  }

  const query = useQuery(read, { name, version: storeVersion(cluster), delayMs: search === '' ? 0 : 200 })
  // "Show more" reads at once, instead of waiting for the store to change.
  // oxlint-disable-next-line react-hooks/exhaustive-deps -- only a request for more must not wait
  useEffect(() => void (paging.pages > 1 && query.refresh()), [paging])
  return [query, () => setPaging({ name, pages: pages + 1 })]
}

/** The console's Keys tab: the list of keys under a prefix, beside the selected key or the form for a new one. */
export function KeysView(props: ViewProps & { readonly drafts: Drafts }): JSX.Element {
  const { api, cluster, route, drafts } = props
  const { prefix = '', key, isNew = false } = route
  const [query, showMore] = useKeys(props)
  const listPane = useRef<HTMLElement>(null)
  const entryPane = useRef<HTMLElement>(null)
  const isOpen = key !== undefined || isNew

  useEffect(() => {
    // On a small screen the key takes the place of the list, which had the focus. A hidden list has no `offsetParent`.
    if (!isOpen || listPane.current?.offsetParent !== null) return
    if (entryPane.current?.contains(document.activeElement) === false) entryPane.current.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [key, isOpen])

  const closeNew = (created: Base64 | undefined): void =>
    navigate({ ...route, key: created ?? key, isNew: false }, 'replace')

  return (
    <div class={isOpen ? 'store is-open' : 'store'}>
      <section class="key-list" aria-label="Keys" ref={listPane} onKeyDown={moveByArrows}>
        <Finder route={route} mayWrite={cluster.mayWrite} />
        <Summary query={query} cluster={cluster} />
        {query.data !== undefined && <Rows found={query.data} route={route} />}
        {query.data?.next !== undefined && (
          <button type="button" class="plain" onClick={showMore}>
            {query.data.searched === undefined ? 'Show more' : 'Search further'}
          </button>
        )}
      </section>
      <section class="entry" aria-label="Selected key" ref={entryPane} tabindex={-1}>
        {isOpen && (
          <a class="back" href={hrefOf({ ...route, key: undefined, isNew: false })}>
            Back to the list
          </a>
        )}
        {isNew ? (
          <NewKey api={api} drafts={drafts} prefix={textOf(bytesOf(prefix)) ?? ''} close={closeNew} />
        ) : key === undefined ? (
          <p class="nothing">Select a key to see its value and history.</p>
        ) : (
          <Entry key={key} api={api} cluster={cluster} drafts={drafts} name={key} />
        )}
      </section>
    </div>
  )
}

/** The controls above the list: the prefix, the search, and the button for a new key. */
function Finder({ route, mayWrite }: { readonly route: Route; readonly mayWrite: boolean }): JSX.Element {
  const { prefix = '', search = '' } = route
  return (
    <div class="finder">
      <SearchField
        label="Prefix"
        value={textOf(bytesOf(prefix)) ?? shownKey(bytesOf(prefix))}
        change={(text) => navigate({ ...route, prefix: base64OfText(text) }, 'replace')}
      />
      <button
        type="button"
        class="plain"
        disabled={prefix === ''}
        onClick={() => navigate({ ...route, prefix: parentOf(prefix) })}
      >
        Up
      </button>
      <SearchField
        label="Name contains"
        value={search}
        change={(text) => navigate({ ...route, search: text }, 'replace')}
      />
      {mayWrite && (
        <button type="button" class="plain" aria-label="New key" onClick={() => navigate({ ...route, isNew: true })}>
          New
        </button>
      )}
    </div>
  )
}

/** The arrow keys move between the fields and the rows, because Tab reaches only one row. */
function moveByArrows(event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void {
  if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return

  const step = event.key === 'ArrowDown' ? 1 : -1
  const stops = [...event.currentTarget.querySelectorAll<HTMLElement>('input, .rows a')]
  const next = stops[stops.findIndex((stop) => stop === document.activeElement) + step]
  if (next === undefined) return

  event.preventDefault()
  next.focus()
}

function Summary({ query, cluster }: { readonly query: Query<Found>; readonly cluster: Cluster }): JSX.Element {
  const { data, error } = query
  if (error !== undefined) return <p class="summary bad">The keys cannot be read: {error.message}.</p>
  if (data === undefined) return <p class="summary">Loading …</p>
  const { rows, count, searched, isForbidden = false } = data
  if (isForbidden) return <p class="summary">You may not read this prefix.{rows.length > 0 && ' You may read:'}</p>

  const scope = searched === undefined || searched >= count ? '' : `the first ${number(searched)} of `
  return (
    <p class="summary">
      {searched !== undefined && `${counted(rows.length, 'match', 'matches')} in ${scope}`}
      {counted(count, 'key')}
      {cluster.readsLocally && ` in ${cluster.self}'s copy, which may be out of date`}
    </p>
  )
}

function Rows({ found: { rows, isForbidden }, route }: { readonly found: Found; readonly route: Route }): JSX.Element {
  const tabStop = rows.find(({ key }) => key === route.key) ?? rows[0]
  // A row shows its name without the listed folder.
  const folderLength = isForbidden === true ? 0 : atob(route.prefix ?? '').lastIndexOf('/') + 1
  const target = ({ key, isFolder }: Row): Route =>
    isFolder ? { ...route, prefix: key } : { ...route, key, isNew: false }

  return (
    <ol class="rows">
      {rows.map((row) => {
        const key = bytesOf(row.key)
        return (
          <li key={row.key}>
            <a
              href={hrefOf(target(row))}
              tabindex={row === tabStop ? 0 : -1}
              class={row.isFolder ? 'folder' : ''}
              aria-current={!row.isFolder && row.key === route.key}
            >
              {shownKey(key.subarray(folderLength)) || shownKey(key)}
            </a>
          </li>
        )
      })}
    </ol>
  )
}

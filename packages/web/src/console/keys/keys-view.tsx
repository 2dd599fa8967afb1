import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Cluster } from '../cluster.ts'
import { bytesOf, type Base64 } from '../bytes.ts'
import { shownKey, typedKey } from '../key-text.ts'
import type { Drafts } from './drafts.ts'
import { Entry } from './entry.tsx'
import { counted, number } from '../format.ts'
import type { Row } from './listing.ts'
import { navigate } from '../navigation.ts'
import { NewKey } from './new-key.tsx'
import { SearchField, type ViewProps } from '../parts.tsx'
import { hrefOf, parentOf, type Route } from '../route.ts'
import { useKeys, type ListedKeys } from './use-keys.ts'
import type { Query } from '../use-query.ts'

/** The console's Keys tab: the list of keys under a prefix, beside the selected key or the form for a new one. */
export function KeysView(props: ViewProps & { readonly drafts: Drafts }): JSX.Element {
  const { api, cluster, route, drafts } = props
  const { prefix = '', key: selectedKey, isNew = false } = route
  // The keys are loaded in pages. In `query.data`, `next` is set if another page follows. `searched` is set only for a
  // search by name, and is the number of keys that it has examined.
  const [query, showMore] = useKeys(props)
  const listPane = useRef<HTMLElement>(null)
  const entryPane = useRef<HTMLElement>(null)
  // Whether the second pane has something to show.
  const isOpen = selectedKey !== undefined || isNew

  // On a small screen, the second pane takes the place of the list, which had the focus. Move the focus to that pane,
  // and scroll to its top.
  useEffect(() => {
    // An element that CSS has hidden has no `offsetParent`.
    const isListHidden = listPane.current?.offsetParent === null
    if (!isOpen || !isListHidden) return

    const pane = entryPane.current
    if (pane !== null && !pane.contains(document.activeElement)) pane.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [selectedKey, isOpen])

  const closeNewKeyForm = (created: Base64 | undefined): void =>
    navigate({ ...route, key: created ?? selectedKey, isNew: false }, 'replace')

  return (
    <div class={isOpen ? 'store is-open' : 'store'}>
      <section class="key-list" aria-label="Keys" ref={listPane} onKeyDown={moveByArrows}>
        <ListControls route={route} mayWrite={cluster.mayWrite} />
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
        {isNew && <NewKey api={api} drafts={drafts} prefix={shownKey(bytesOf(prefix))} close={closeNewKeyForm} />}
        {!isNew && selectedKey !== undefined && (
          <Entry key={selectedKey} api={api} cluster={cluster} drafts={drafts} name={selectedKey} />
        )}
        {!isOpen && <p class="nothing">Select a key to see its value and history.</p>}
      </section>
    </div>
  )
}

/** The controls above the list: the prefix, the search, and the button for a new key. */
function ListControls({ route, mayWrite }: { readonly route: Route; readonly mayWrite: boolean }): JSX.Element {
  const { prefix = '', search = '' } = route

  // A prefix can be written in several ways. The field keeps the user's own, so that it does not change while they type.
  const [typed, setTyped] = useState('')
  const prefixText = typedKey(typed) === prefix ? typed : shownKey(bytesOf(prefix))
  const changePrefix = (text: string): void => {
    setTyped(text)
    navigate({ ...route, prefix: typedKey(text) }, 'replace')
  }

  return (
    <div class="finder">
      <SearchField label="Prefix" value={prefixText} change={changePrefix} />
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

/** The line above the list, such as "120 keys" or "3 matches in the first 50,000 of 80,000 keys". */
function Summary({ query, cluster }: { readonly query: Query<ListedKeys>; readonly cluster: Cluster }): JSX.Element {
  const { data, error } = query
  if (error !== undefined) return <p class="summary bad">The keys cannot be read: {error.message}.</p>
  if (data === undefined) return <p class="summary">Loading …</p>

  // `count` is the number of keys under the prefix. If the prefix is forbidden, `rows` has what the user may read.
  const { rows, count, searched, isPartial = false, isForbidden = false } = data
  if (isForbidden) return <p class="summary">You may not read this prefix.{rows.length > 0 && ' You may read:'}</p>

  const scope = searched === undefined || searched >= count ? '' : `the first ${number(searched)} of `
  return (
    <p class="summary">
      {searched !== undefined && `${counted(rows.length, 'match', 'matches')} in ${scope}`}
      {counted(count, 'key')}
      {isPartial && ' that you may read'}
      {cluster.readsLocally && ` in ${cluster.self}'s copy, which may be out of date`}
    </p>
  )
}

/** The list itself: a link for each key or folder. */
function Rows({
  found: { rows, searched, isForbidden = false },
  route,
}: {
  readonly found: ListedKeys
  readonly route: Route
}): JSX.Element {
  // The Tab key reaches only one row: the selected one, or else the first.
  const tabStop = rows.find(({ key }) => key === route.key) ?? rows[0]
  // A row's name omits the listed folder, which is the prefix up to its last slash. The rows of a search or of a
  // forbidden prefix come from several folders, so they are shown whole. `atob` gives one character for each byte.
  const showsWholeKeys = isForbidden || searched !== undefined
  const folderLength = showsWholeKeys ? 0 : atob(route.prefix ?? '').lastIndexOf('/') + 1
  const target = ({ key, isFolder }: Row): Route =>
    isFolder ? { ...route, prefix: key } : { ...route, key, isNew: false }

  return (
    <ol class="rows">
      {rows.map((row) => {
        const key = bytesOf(row.key)
        // A key that is named exactly like its folder would have an empty name, so it is shown whole.
        const shownName = shownKey(key.subarray(folderLength)) || shownKey(key)
        return (
          <li key={row.key}>
            <a
              href={hrefOf(target(row))}
              tabindex={row === tabStop ? 0 : -1}
              class={row.isFolder ? 'folder' : ''}
              aria-current={!row.isFolder && row.key === route.key}
              translate={false}
            >
              {shownName}
            </a>
          </li>
        )
      })}
    </ol>
  )
}

import type { ComponentChildren, JSX } from 'preact'
import type { Api } from './api.ts'
import type { Cluster, SeenMember } from './cluster.ts'
import { bytesOf, type Base64 } from './bytes.ts'
import { shownKey } from './key-text.ts'
import type { ClusterEvent } from './events.ts'
import { capitalized, timeAgo, timeOfDay } from './format.ts'
import { hrefOf, type Route } from './route.ts'
import type { Query } from './use-query.ts'

// Small components that several views of the console use.

/** What each tab receives: the client for this member, its latest report of the cluster, and the URL's state. */
export interface ViewProps {
  readonly api: Api
  readonly cluster: Cluster
  readonly route: Route
}

export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => ComponentChildren
  readonly isNumber?: boolean
}

interface TableProps<Row> {
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly rows: readonly Row[]
  /** Shown in place of a table without rows. */
  readonly empty?: string
  readonly rowClass?: (row: Row) => string
}

/** A table of data. On a phone, the style sheet turns each row into a block, and labels each cell with `data-label`. */
export function Table<Row>({ label, columns, rows, empty, rowClass }: TableProps<Row>): JSX.Element {
  if (rows.length === 0) return <p class="nothing">{empty}</p>
  const classOf = ({ isNumber }: Column<Row>): string => (isNumber === true ? 'number' : '')
  return (
    <table class="data" aria-label={label}>
      <thead>
        <tr>
          {columns.map((column) => (
            <th scope="col" class={classOf(column)}>
              {column.title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr class={rowClass?.(row)}>
            {columns.map((column) => (
              <td class={classOf(column)} data-label={column.title}>
                <div>{column.cell(row)}</div>
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  )
}

interface PanelProps {
  readonly title: string
  readonly note?: ComponentChildren
  readonly children: ComponentChildren
}

export function Panel({ title, note, children }: PanelProps): JSX.Element {
  return (
    <section class="panel">
      <h2>{title}</h2>
      {children}
      {note !== undefined && note !== false && <p class="summary">{note}</p>}
    </section>
  )
}

interface ReportProps<Data> {
  readonly query: Query<Data>
  readonly children: (data: Data) => ComponentChildren
}

/**
 * Shows the state of a query: its error, a loading text, or what `children` makes of its data. It is used by the views
 * that only the root role may see, so a refusal (403) gets that explanation.
 */
export function Report<Data>({ query: { data, error }, children }: ReportProps<Data>): JSX.Element {
  if (error?.isForbidden === true) return <p class="nothing">This view requires the root role.</p>
  return (
    <>
      {error !== undefined && (
        <p role="alert">
          {capitalized(error.message)}. {data !== undefined && 'The data below may be out of date.'}
        </p>
      )}
      {data === undefined && error === undefined && <p class="nothing">Loading …</p>}
      {data !== undefined && children(data)}
    </>
  )
}

/** Links to a key in the Keys tab, or with `isPrefix` to the list of the keys that begin with `name`. */
export function KeyLink({ name, isPrefix }: { readonly name: Base64; readonly isPrefix?: boolean }): JSX.Element {
  const href = hrefOf(isPrefix === true ? { view: 'keys', prefix: name } : { view: 'keys', key: name })
  return (
    <a class="key-link" href={href} translate={false}>
      {shownKey(bytesOf(name))}
    </a>
  )
}

interface MemberLinkProps {
  readonly member: SeenMember | undefined
  readonly view: Route['view']
  readonly children: ComponentChildren
}

/** Links to another member's console, if the member has published an HTTP URL. */
export function MemberLink({ member, view, children }: MemberLinkProps): JSX.Element {
  const url = member?.clientUrls.find((candidate) => /^https?:\/\//.test(candidate))
  return url === undefined ? <>{children}</> : <a href={`${url}/console/${hrefOf({ view })}`}>{children}</a>
}

export function Events({ events }: { readonly events: readonly ClusterEvent[] }): JSX.Element {
  if (events.length === 0) return <p class="nothing">Nothing in the last hour.</p>
  return (
    <ol class="events" tabindex={0}>
      {events.map(({ ago, time, text, isProblem }) => (
        <li>
          <time dateTime={new Date(time).toISOString()} title={`${new Date(time).toISOString()}, ${timeAgo(ago)}`}>
            {timeOfDay(time)}
          </time>
          <span class={isProblem ? 'bad' : ''}>{text}</span>
        </li>
      ))}
    </ol>
  )
}

interface FieldProps {
  readonly label: string
  readonly value: string
  readonly change: (value: string) => void
}

export function SearchField({ label, value, change }: FieldProps): JSX.Element {
  return (
    <label class="search">
      <span class="unseen">{label}</span>
      <input
        type="search"
        placeholder={label}
        value={value}
        spellcheck={false}
        autocapitalize="off"
        autocomplete="off"
        onInput={(event) => change(event.currentTarget.value)}
      />
    </label>
  )
}

/** Marks a value that this member does not know. */
export function Unknown(): JSX.Element {
  return (
    <span class="soft unknown" role="img" aria-label="unknown">
      –
    </span>
  )
}

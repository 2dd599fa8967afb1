import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { shownName } from './key-text.ts'
import { duration, number, rounded, size } from './format.ts'
import type { Load, Row, Stored } from './load-report.ts'
import { KeyLink, Panel, Report, Table, type Column, type ViewProps } from './parts.tsx'
import { useQuery } from './use-query.ts'

/**
 * The choices of "Group by". The report has one list of rows for each of them, under the same key. `labels` names the
 * columns that identify a row in that list.
 */
const groups = {
  sources: { title: 'All', labels: ['client', 'user', 'method', 'prefix'] },
  clients: { title: 'Client', labels: ['client'] },
  users: { title: 'User', labels: ['user'] },
  methods: { title: 'Method', labels: ['method'] },
  prefixes: { title: 'Prefix', labels: ['prefix'] },
} as const

/** The choices of "Sort by". Each key is a field of `Row`. */
const orders = {
  microseconds: { title: 'Time' },
  requests: { title: 'Requests' },
  bytes: { title: 'Bytes' },
  watches: { title: 'Watches' },
} as const

const shownRows = 15
const none = <span class="soft">none</span>

const labelColumns: Readonly<Record<'client' | 'user' | 'method' | 'prefix', Column<Row>>> = {
  client: { title: 'Client', cell: ({ client }) => client ?? none },
  user: { title: 'User', cell: ({ user }) => (user === undefined ? none : shownName(user)) },
  method: { title: 'Method', cell: ({ method }) => method ?? none },
  prefix: {
    title: 'Prefix',
    cell: ({ prefix }) => {
      if (prefix === undefined) return none
      return prefix === '' ? '(all keys)' : <KeyLink name={prefix} isPrefix />
    },
  },
}

const storedColumns: readonly Column<Stored>[] = [
  { title: 'Prefix', cell: ({ prefix = '' }) => (prefix === '' ? '(other keys)' : <KeyLink name={prefix} isPrefix />) },
  { title: 'Keys', isNumber: true, cell: ({ keys = '0' }) => number(keys) },
  { title: 'Size', isNumber: true, cell: ({ bytes = '0' }) => size(Number(bytes)) },
]

/** Converts a total for the report's period to a rate. */
function perSecond(total: string | undefined, periodMs: number): number {
  return (1000 * Number(total ?? 0)) / periodMs
}

/** The columns that follow a row's labels. */
function measureColumns(periodMs: number): Column<Row>[] {
  const rate = (total: string | undefined): number => perSecond(total, periodMs)
  return [
    { title: 'Requests', isNumber: true, cell: ({ requests }) => `${rounded(rate(requests))}/s` },
    { title: 'Bytes', isNumber: true, cell: ({ bytes }) => `${size(rate(bytes))}/s` },
    { title: 'Time', isNumber: true, cell: ({ microseconds }) => `${rounded(rate(microseconds) / 1000)} ms/s` },
    { title: 'Errors', isNumber: true, cell: ({ errors }) => `${rounded(rate(errors))}/s` },
    { title: 'Watches', isNumber: true, cell: ({ watches = '0' }) => number(watches) },
  ]
}

/** The rows with the highest values in a field, highest first. */
function heaviest<Field extends string, Item extends { readonly [Name in Field]?: string }>(
  rows: readonly Item[] | undefined,
  field: Field,
): Item[] {
  return (rows ?? []).toSorted((a, b) => Number(b[field] ?? 0) - Number(a[field] ?? 0)).slice(0, shownRows)
}

/** The console's Load tab: the heaviest requests and the largest prefixes, as in `synod top`. */
export function LoadView({ api, cluster: { self } }: ViewProps): JSX.Element {
  const [group, setGroup] = useState<keyof typeof groups>('sources')
  const [order, setOrder] = useState<keyof typeof orders>('microseconds')
  // Ask for the last ten seconds of requests, and for the sizes of the stored prefixes.
  const read = async (): Promise<Load> => api.ask('maintenance/load', { seconds: 10, stored: true })
  const query = useQuery(read, { name: 'load', intervalMs: 2000 })

  const renderLoad = (load: Load): JSX.Element => {
    // The period is a divisor, so it must not be zero.
    const periodMs = Math.max(1, Number(load.milliseconds ?? 0))
    const columns = [...groups[group].labels.map((label) => labelColumns[label]), ...measureColumns(periodMs)]
    const totalRate = perSecond(load.total?.requests, periodMs)

    const note = (
      <>
        {self} served {rounded(totalRate)} requests per second in the last {duration(periodMs)}. Time is the sum of
        their response times. <code>synod top --cluster</code> covers all members.
      </>
    )
    const emptyText = load.stored_revision === undefined ? 'The keys are being counted …' : 'There are no keys.'

    return (
      <>
        <Panel title={`Heaviest requests to ${self}`} note={note}>
          <div class="choices">
            <Choice label="Group by" options={groups} value={group} change={setGroup} />
            <Choice label="Sort by" options={orders} value={order} change={setOrder} />
          </div>
          <Table
            label="Requests"
            columns={columns}
            rows={heaviest(load[group], order)}
            empty="Nothing in this period."
          />
        </Panel>
        <Panel title="Largest prefixes">
          <Table
            label="Largest prefixes"
            columns={storedColumns}
            rows={heaviest(load.stored, 'bytes')}
            empty={emptyText}
          />
        </Panel>
      </>
    )
  }

  return (
    <div class="stack">
      <Report query={query}>{renderLoad}</Report>
    </div>
  )
}

interface ChoiceProps<Name extends string> {
  readonly label: string
  readonly options: Readonly<Record<Name, { readonly title: string }>>
  readonly value: Name
  readonly change: (value: Name) => void
}

function Choice<Name extends string>({ label, options, value, change }: ChoiceProps<Name>): JSX.Element {
  return (
    <label>
      {label}
      <select value={value} onChange={(event) => change(event.currentTarget.value as Name)}>
        {Object.entries<{ readonly title: string }>(options).map(([name, { title }]) => (
          <option value={name}>{title}</option>
        ))}
      </select>
    </label>
  )
}

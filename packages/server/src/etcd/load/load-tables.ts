// Adds up the requests that a member serves, for the load report. The report shows an operator where the load comes
// from: which clients, users, methods and key prefixes cause the most.

import { keyBytes } from 'synod/internal/store'
import type { Encodable } from '../../proto/message-types.ts'
import { TopTable } from './top-table.ts'

/** Where some load comes from: who sent which kind of request, for which keys. */
export interface Source {
  /** The client's IP address and port, such as `10.0.0.7:51234`. */
  readonly peer: string
  readonly user: string | undefined
  readonly method: string
  /** The prefix of the requested keys, or undefined if the request has no keys. */
  readonly prefix: string | undefined
}

/** The quantities that are added up. `microseconds` is the response time, and `watches` counts open watches. */
const measures = ['requests', 'bytes', 'microseconds', 'watches', 'errors'] as const
type Measure = (typeof measures)[number]

export type Amounts = Readonly<Record<Measure, number>>
export const noAmounts: Amounts = { requests: 0, bytes: 0, microseconds: 0, watches: 0, errors: 0 }

/**
 * The report's tables, each of which groups the same load in another way. `total` has one row for everything, and
 * `sources` has a row for each combination of client, user, method and prefix.
 */
const tableNames = ['total', 'clients', 'users', 'methods', 'prefixes', 'sources'] as const
type TableName = (typeof tableNames)[number]

/** Says what a row stands for. A row of the table `users`, for example, has only `user`. */
interface RowLabel {
  readonly client?: string
  readonly user?: string | undefined
  readonly method?: string
  readonly prefix?: string | undefined
}

/** A `TopTable` adds up amounts by row ID. To limit its memory, it keeps only the rows with the largest sums. */
type Table = TopTable<Measure, RowLabel>

/** A longer user name is truncated to this length. */
const userLengthMax = 128

export class LoadTables {
  private readonly tables: Readonly<Record<TableName, Table>> = {
    total: newTable(),
    clients: newTable(),
    users: newTable(),
    methods: newTable(),
    prefixes: newTable(),
    sources: newTable(),
  }

  /** Adds the amounts to the source's row in each table. */
  add(source: Source, amounts: Amounts): void {
    const { tables } = this
    const { peer, method, prefix } = source
    const user = source.user?.slice(0, userLengthMax)

    // Drop the port. Otherwise a script that opens a connection for each request would look like many clients.
    const client = peer.slice(0, peer.lastIndexOf(':'))

    // The arguments are the row's ID, its label, and the amounts. The one row of `total` needs neither ID nor label.
    tables.total.add('', {}, amounts)
    tables.clients.add(client, { client }, amounts)
    if (user !== undefined) tables.users.add(user, { user }, amounts)
    tables.methods.add(method, { method }, amounts)
    if (prefix !== undefined) tables.prefixes.add(prefix, { prefix }, amounts)

    // Prefixes and user names may contain any character, so no separator could keep them apart. The prefix's length
    // does: without it, prefix "ab" with user "c" would get the same ID as prefix "a" with user "bc".
    const sourceId = `${client} ${method} ${prefix?.length} ${prefix}${user ?? ''}`
    tables.sources.add(sourceId, { client, user, method, prefix }, amounts)
  }

  /** Adds all of the load in `other` to these tables. */
  addAll(other: LoadTables): void {
    for (const name of tableNames) this.tables[name].addAll(other.tables[name])
  }

  /** Returns the API response, which lists the rows with the most load from each table. */
  report(): Encodable<'LoadResponse'> {
    const rowsOf = (name: TableName): Encodable<'LoadRow'>[] => this.tables[name].heaviest().map(toResponseRow)
    const rowsByTable = Object.fromEntries(tableNames.map((name) => [name, rowsOf(name)]))

    // The response has `total` as a single row, and not as a list. The row is empty if there was no load.
    const total = rowsOf('total')[0] ?? {}
    return { ...rowsByTable, total }
  }
}

function newTable(): Table {
  return new TopTable(measures)
}

/** The API reports the sums as integers, and the prefix as bytes. */
function toResponseRow({ label, sums }: { label: RowLabel; sums: Amounts }): Encodable<'LoadRow'> {
  const roundedSums = Object.fromEntries(measures.map((measure) => [measure, Math.round(sums[measure])]))
  const prefix = label.prefix === undefined ? undefined : keyBytes(label.prefix)
  return { ...label, ...roundedSums, prefix }
}

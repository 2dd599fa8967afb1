import { keyBytes } from 'synod/internal/store'
import type { Encodable } from '../../proto/message-types.ts'
import { TopTable } from './top-table.ts'

/** The origin of some load: who sent which kind of request, for which keys. */
export interface Source {
  /** The client's address and port. */
  readonly peer: string
  readonly user: string | undefined
  readonly method: string
  /** Undefined if the request has no keys. */
  readonly prefix: string | undefined
}

const measures = ['requests', 'bytes', 'microseconds', 'watches', 'errors'] as const
type Measure = (typeof measures)[number]
export type Amounts = Readonly<Record<Measure, number>>
export const noAmounts: Amounts = { requests: 0, bytes: 0, microseconds: 0, watches: 0, errors: 0 }

/** Describes a row of the report. Each table sets only the fields by which it groups. */
interface Label {
  readonly client?: string
  readonly user?: string | undefined
  readonly method?: string
  readonly prefix?: string | undefined
}

const lists = ['total', 'clients', 'users', 'methods', 'prefixes', 'sources'] as const
type List = (typeof lists)[number]

/** Longer user names are cut. */
const userLengthMax = 128

const newTable = (): TopTable<Measure, Label> => new TopTable(measures)

/** The sums behind the load report: by client, user, method and key prefix, and by their combination (`sources`). */
export class LoadTables {
  private readonly tables: Readonly<Record<List, TopTable<Measure, Label>>> = {
    total: newTable(),
    clients: newTable(),
    users: newTable(),
    methods: newTable(),
    prefixes: newTable(),
    sources: newTable(),
  }

  add(source: Source, amounts: Amounts): void {
    const { tables } = this
    const { peer, method, prefix } = source

    // Without the port, a script that connects for each request is still one client.
    const client = peer.slice(0, peer.lastIndexOf(':'))
    const user = source.user?.slice(0, userLengthMax)

    tables.total.add('', {}, amounts)
    tables.clients.add(client, { client }, amounts)
    if (user !== undefined) tables.users.add(user, { user }, amounts)
    tables.methods.add(method, { method }, amounts)
    if (prefix !== undefined) tables.prefixes.add(prefix, { prefix }, amounts)

    // A prefix and a user name may hold any character. With the prefix's length, different pairs get different IDs.
    const id = `${client} ${method} ${prefix?.length} ${prefix}${user ?? ''}`
    tables.sources.add(id, { client, user, method, prefix }, amounts)
  }

  addAll(other: LoadTables): void {
    for (const list of lists) this.tables[list].addAll(other.tables[list])
  }

  report(): Encodable<'LoadResponse'> {
    const rows = (list: List): Encodable<'LoadRow'>[] => this.tables[list].heaviest().map(toLoadRow)
    const byList = Object.fromEntries(lists.map((list) => [list, rows(list)]))
    // In the response, `total` is a single row.
    return { ...byList, total: rows('total')[0] ?? {} }
  }
}

function toLoadRow({ label, sums }: { label: Label; sums: Amounts }): Encodable<'LoadRow'> {
  const rounded = Object.fromEntries(measures.map((measure) => [measure, Math.round(sums[measure])]))
  return { ...label, ...rounded, prefix: label.prefix === undefined ? undefined : keyBytes(label.prefix) }
}

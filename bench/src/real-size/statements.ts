import { statementsToFill } from '../libsql/orders.ts'

// The SQL of the scenarios, which is the same for the cluster and for the local file.

/** The runs of a statement with this comment are counted. */
export const countedMark = '/* counted */'
/** The environment variable that names the file in which they are counted. */
export const runsFileVariable = 'BENCH_RUNS_FILE'

/** Returns the statements that create `rows` orders, and the empty table `visits`. */
export function statementsToSetUp(rows: number): string[] {
  return [...statementsToFill(rows), 'CREATE TABLE visits (id INTEGER PRIMARY KEY, order_id INTEGER NOT NULL)']
}

export const insertVisit = 'INSERT INTO visits (order_id) VALUES (?)'
export const lookUpOrder = 'SELECT email, total FROM orders WHERE id = ?'

/** Sorts the whole table, and returns ten rows. */
export const report = `SELECT ${countedMark} substr(note, 1, 3) AS prefix, count(DISTINCT email), max(note), sum(total) AS revenue
  FROM orders GROUP BY prefix ORDER BY revenue DESC LIMIT 10`

/** Makes every row longer. Each `factor` gives other values, so that no page stays as it was. */
export function backfill(factor: number): string {
  return `UPDATE ${countedMark} orders SET cents = total * ${factor}`
}

export function createIndex(name: string): string {
  return `CREATE INDEX ${countedMark} ${name} ON orders (lower(email), total)`
}

/** What an export has read. */
export interface Exported {
  readonly rows: number
  /** How many different states of the table `visits` it has seen. */
  readonly states: number
}

export type Query = (sql: string, ...args: number[]) => Promise<readonly Readonly<Record<string, unknown>>[]>

/** Reads all orders in pages. Before each page, it looks at the table into which the light load inserts. */
export async function exportOrders(query: Query): Promise<Exported> {
  const latestVisits = new Set<unknown>()
  let rows = 0
  let lastId = 0

  for (;;) {
    const [latest] = await query('SELECT max(id) AS id FROM visits')
    latestVisits.add(latest?.['id'])

    const page = await query('SELECT * FROM orders WHERE id > ? ORDER BY id LIMIT 1000', lastId)
    if (page.length === 0) return { rows, states: latestVisits.size }

    rows += page.length
    lastId = Number(page.at(-1)?.['id'])
  }
}

// The large table of the benchmarks. A row has about 290 bytes, most of them random text.

const schema = 'CREATE TABLE orders (id INTEGER PRIMARY KEY, email TEXT, total INTEGER, cents INTEGER, note TEXT)'
const rowsPerInsert = 5000

/** Returns the statements that create the table `orders`, with IDs from 1 to `rows`. */
export function statementsToFill(rows: number): string[] {
  return [schema, ...insertsOf(rows)]
}

function insertsOf(rows: number): string[] {
  return Array.from({ length: Math.ceil(rows / rowsPerInsert) }, (_, index) => {
    const first = index * rowsPerInsert + 1
    const last = Math.min(rows, first + rowsPerInsert - 1)
    return `WITH RECURSIVE ids (id) AS (SELECT ${first} UNION ALL SELECT id + 1 FROM ids WHERE id < ${last})
      INSERT INTO orders
      SELECT id, 'user' || (id * 7919 % 1000003) || '@example.com', id % 9973, NULL, hex(randomblob(123)) FROM ids`
  })
}

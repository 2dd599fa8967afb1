import type { InValue, SqlClient, Transaction } from 'synod/libsql'

/** Returns a function that runs SQL as one connection does. Each such function has its own transaction. */
export function connection(client: SqlClient) {
  let transaction: Transaction | undefined

  return async (sql: string, args: InValue[] = []) => {
    const verb = /^\s*(BEGIN|COMMIT|ROLLBACK)\b(?!.*\bTO\b)/is.exec(sql)?.[1]?.toUpperCase()
    if (verb !== undefined) {
      const ending = transaction
      transaction = verb === 'BEGIN' ? await client.transaction() : undefined
      await (verb === 'COMMIT' ? ending?.commit() : ending?.rollback())
      return { rows: [], changes: 0, lastID: 0 }
    }

    const { rows, rowsAffected, lastInsertRowid } = await (transaction ?? client).execute({ sql, args })
    for (const row of rows) {
      for (const [name, value] of Object.entries(row)) {
        if (value instanceof ArrayBuffer) Object.assign(row, { [name]: Buffer.from(value) })
      }
    }
    return { rows, changes: rowsAffected, lastID: Number(lastInsertRowid) }
  }
}

import knex, { type Knex } from 'knex'
// @ts-expect-error Knex has no types for its dialects.
import Sqlite from 'knex/lib/dialects/sqlite3/index.js'
import type { InValue, SqlClient } from 'synod/libsql'
import { connection } from './connection.ts'

export function openKnex(client: SqlClient): Knex {
  class Dialect extends (Sqlite as typeof Knex.Client) {
    _driver() {}
    override acquireRawConnection = async () => ({ run: connection(client) })
    override destroyRawConnection = async () => {}

    async _query({ run }: { run: ReturnType<typeof connection> }, query: { sql: string; bindings?: InValue[] }) {
      const result = await run(query.sql, query.bindings)
      return Object.assign(query, { response: result.rows, context: result })
    }
  }
  return knex({ client: Dialect, connection: { filename: 'synod' }, useNullAsDefault: true })
}

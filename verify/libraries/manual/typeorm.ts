import type { InValue, SqlClient } from 'synod/libsql'
import { DataSource, type DataSourceOptions } from 'typeorm'
import type { ExpoDriver } from 'typeorm/driver/expo/ExpoDriver.js'
import { ExpoQueryRunner } from 'typeorm/driver/expo/ExpoQueryRunner.js'
import { connection } from './connection.ts'

export function openTypeOrm(client: SqlClient, options: Pick<DataSourceOptions, 'entities' | 'migrations'>) {
  function open() {
    const run = connection(client)
    const prepareAsync = (sql: string) => ({
      async executeAsync(args?: InValue[]) {
        const { rows, changes, lastID } = await run(sql, args)
        return { changes, lastInsertRowId: lastID, getAllAsync: () => rows }
      },
      finalizeAsync() {},
    })
    return { prepareAsync, runAsync: run, closeAsync() {} }
  }
  const source = new DataSource({ ...options, type: 'expo', database: 'synod', driver: { openDatabaseAsync: open } })

  // By default, all requests would share one connection, and run in each other's transactions.
  source.driver.createQueryRunner = () => {
    const own = open()
    return Object.assign(new ExpoQueryRunner(source.driver as ExpoDriver), { connect: async () => own })
  }
  return source.initialize()
}

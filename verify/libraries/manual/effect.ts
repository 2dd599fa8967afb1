import { LibsqlClient } from '@effect/sql-libsql'
import { createClient, type Config } from 'synod/libsql'

export function sqlLayer(options: Config) {
  const liveClient = Object.defineProperty(createClient(options), 'protocol', { value: 'http' })
  return LibsqlClient.layer({ liveClient })
}

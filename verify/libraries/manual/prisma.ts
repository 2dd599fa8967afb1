import { PrismaLibSql } from '@prisma/adapter-libsql'
import type { SqlClient } from 'synod/libsql'

export function prismaAdapter(client: SqlClient) {
  return Object.assign(new PrismaLibSql({ url: '' }), { createClient: () => client })
}

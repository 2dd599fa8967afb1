import { index, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'

export const jobs = sqliteTable(
  'jobs',
  {
    id: integer().primaryKey(),
    task: text().notNull(),
    status: text({ enum: ['delayed', 'ready', 'running', 'done'] }).notNull(),
    attempt: integer().notNull().default(0),
    priority: integer().notNull().default(5),
  },
  (table) => [index('next_job').on(table.status, table.priority)],
)

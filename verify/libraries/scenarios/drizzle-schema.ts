import { relations, sql } from 'drizzle-orm'
import { blob, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'

// drizzle-kit has generated ../testdata/drizzle from this schema. In the first migration, `balance` may be null.

export const accounts = sqliteTable('accounts', {
  id: integer().primaryKey(),
  name: text().notNull().unique(),
  balance: integer().notNull(),
  photo: blob({ mode: 'buffer' }),
})

export const payments = sqliteTable('payments', {
  id: integer().primaryKey({ autoIncrement: true }),
  accountId: integer()
    .notNull()
    .references(() => accounts.id, { onDelete: 'cascade' }),
  receipt: text().default(sql`(hex(randomblob(8)))`),
  madeAt: text().default(sql`CURRENT_TIMESTAMP`),
})

export const accountRelations = relations(accounts, ({ many }) => ({ payments: many(payments) }))

export const paymentRelations = relations(payments, ({ one }) => ({
  account: one(accounts, { fields: [payments.accountId], references: [accounts.id] }),
}))

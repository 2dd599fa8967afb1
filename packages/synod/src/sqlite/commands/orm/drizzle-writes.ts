// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/drizzle` loads
import { getTableName, type SQLWrapper, type Table } from 'drizzle-orm'
import type { OrmChecks } from '../orm-checks.ts'

// Asynchronous Drizzle code runs a write by awaiting it. If that code is moved into a command and only loses its
// `await`, it builds the write and drops it. This file notes each write that is built, so that the command fails then.
//
// A write counts as used once Drizzle asks for its SQL. That happens when it is run or prepared, when `toSQL` is
// called, and when it is part of another statement. A write's other methods, such as `where`, return the same object.

/** The methods that begin a write. `insert` and `update` return a builder, whose next call creates the write. */
interface WriteMethods {
  insert: (table: never) => { values: Method<SQLWrapper>; select: Method<SQLWrapper> }
  update: (table: never) => { set: Method<SQLWrapper> }
  delete: (table: never) => SQLWrapper
}

type Method<Result> = (...parameters: never[]) => Result

/** Makes a Drizzle database or transaction report its writes to `checks`. */
export function trackWrites(orm: WriteMethods & { with: Method<WriteMethods> }, checks: OrmChecks | undefined): void {
  if (checks?.unusedWrites === undefined) return

  trackMethods(orm, checks)
  afterCall(orm, 'with', (methods) => trackMethods(methods, checks))
}

function trackMethods(methods: WriteMethods, checks: OrmChecks): void {
  afterCall(methods, 'insert', (builder, table) => {
    afterCall(builder, 'values', (write) => track(write, 'insert into', table, checks))
    afterCall(builder, 'select', (write) => track(write, 'insert into', table, checks))
  })
  afterCall(methods, 'update', (builder, table) => {
    afterCall(builder, 'set', (write) => track(write, 'update', table, checks))
  })
  afterCall(methods, 'delete', (write, table) => track(write, 'delete from', table, checks))
}

function track(write: SQLWrapper, verb: string, table: unknown, checks: OrmChecks): void {
  const { unusedWrites } = checks
  if (unusedWrites === undefined || !checks.isEnabled()) return

  const statement = `${verb} "${getTableName(table as Table)}"`
  unusedWrites.set(
    write,
    `the command has built a Drizzle statement (${statement}) but has not run it: end it with run(), all() or get()`,
  )
  afterCall(write, 'getSQL', () => unusedWrites.delete(write))
}

/** Replaces a method of one object, so that `observe` gets the result and the first argument of each call. */
function afterCall<Name extends string, Owner extends Record<Name, Method<unknown>>>(
  owner: Owner,
  name: Name,
  observe: (result: ReturnType<Owner[Name]>, firstArgument: unknown) => void,
): void {
  const original = owner[name]
  const observed = (...parameters: never[]): unknown => {
    const result = original.apply(owner, parameters)
    observe(result as ReturnType<Owner[Name]>, parameters[0])
    return result
  }
  owner[name] = observed as Owner[Name]
}

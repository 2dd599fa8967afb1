/**
 * Temporary objects exist only in one connection, and are lost if that has to be opened again. A statement that needs
 * one must then fail. Otherwise it might use a table of the same name, or miss a trigger.
 *
 * @module
 */
import type { SqlSession, TemporaryObject } from '../../sql/session.ts'
import { hasName, type Statement } from './statement.ts'

/** Notes that the session's connection is gone, together with these objects. */
export function loseTemporaryObjects(session: SqlSession, objects: readonly TemporaryObject[]): void {
  addLostObjects(session, objects)
  session.temporaryObjects = []
}

export function addLostObjects(session: SqlSession, objects: readonly TemporaryObject[]): void {
  // SQLite's own objects, such as `sqlite_sequence`, cannot be created or dropped by name.
  const known = new Set(session.lostObjects.map(({ name }) => name))
  const lost = objects.filter(({ name }) => !known.has(name) && !name.startsWith('sqlite_'))

  session.lostObjects = [...session.lostObjects, ...lost]
}

/** Throws if the statement names an object that is lost. It may also refuse one that has a column of that name. */
export function checkNamesNoLostObject({ lostObjects }: SqlSession, { names, target }: Statement): void {
  const byName = new Map(lostObjects.map((object) => [object.name, object]))
  for (const name of names) if (name !== target) refuseLost(byName.get(name))
}

/** Throws if a lost trigger would have fired. `writtenTables` includes those that triggers and foreign keys write to. */
export function checkFiresNoLostTrigger({ lostObjects }: SqlSession, writtenTables: ReadonlySet<string>): void {
  refuseLost(lostObjects.find(({ table }) => table !== undefined && writtenTables.has(table)))
}

function refuseLost(lost: TemporaryObject | undefined): void {
  if (lost === undefined) return

  throw new Error(
    `the temporary object ${lost.name} is lost, because this member had to open the client's connection again, as ` +
      'after a failover: create or drop it again, or call `reconnect`',
  )
}

/** If the statement creates or drops an object that is lost, that no longer counts as lost. Returns whether it did. */
export function forgetLostTarget(session: SqlSession, { target }: Statement): boolean {
  const { lostObjects } = session
  session.lostObjects = lostObjects.filter(({ name }) => name !== target)
  return session.lostObjects.length < lostObjects.length
}

/** Whether a query may need a temporary object, or list them. */
export function mayUseTemporaryObjects({ temporaryObjects }: SqlSession, statement: Statement): boolean {
  if (temporaryObjects.length === 0) return false
  if (statement.kind === 'pragma') return true

  const temporaryNames = new Set(temporaryObjects.map(({ name }) => name))
  return hasName(statement, (name) => temporaryNames.has(name) || /^(?:temp$|sqlite_temp_|pragma_)/.test(name))
}

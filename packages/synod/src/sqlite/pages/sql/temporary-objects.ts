/**
 * Temporary objects exist only in one connection, and are lost if that has to be opened again. A statement that needs
 * one must then fail. Otherwise it might use a table of the same name, or miss a trigger.
 *
 * @module
 */
import type { SqlSession, TemporaryObject } from '../../interactive/session.ts'
import type { Statement } from './statement.ts'

/** Notes that the session's connection is gone, together with these objects. */
export function loseTemporaryObjects(session: SqlSession, objects: readonly TemporaryObject[]): void {
  // SQLite's own objects, such as `sqlite_sequence`, cannot be created or dropped by name.
  const known = new Set(session.lostObjects.map(({ name }) => name))
  const lost = objects.filter(({ name }) => !known.has(name) && !name.startsWith('sqlite_'))

  session.lostObjects = [...session.lostObjects, ...lost]
  session.temporaryObjects = []
}

/** Throws if the statement may need an object that is lost. It goes by names, so it may also refuse one that does not. */
export function checkNeedsNoLostObject({ lostObjects }: SqlSession, { names, kind, target }: Statement): void {
  const isNeeded = ({ name, table }: TemporaryObject): boolean =>
    name !== target && (names.has(name) || (kind === 'write' && table !== undefined && names.has(table)))

  const lost = lostObjects.find(isNeeded)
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

/** Whether a query may give another result on its session's connection than on any other. */
export function needsOwnConnection(
  { temporaryObjects }: SqlSession,
  { names, kind, readsConnection }: Statement,
): boolean {
  if (readsConnection) return true
  if (temporaryObjects.length === 0) return false

  const readsCatalog = kind === 'pragma' || [...names].some((name) => /^(?:temp$|sqlite_temp_|pragma_)/.test(name))
  return readsCatalog || temporaryObjects.some(({ name }) => names.has(name))
}

// Derives a code such as `SQLITE_CONSTRAINT_UNIQUE` from an error of SQLite. The result becomes part of a command's
// stored outcome, so it must never change.

/** The low byte of SQLite's result code for a violated constraint. The next byte says which kind. */
const sqliteConstraint = 19
/**
 * The kinds of constraint, in the order of SQLite's numbers for them, which begin at 1. Node.js reports only the
 * number.
 */
const constraintKinds =
  'CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE'.split(' ')

/** The `code` and `data` fields of an error. */
export interface Details {
  readonly code?: unknown
  readonly data?: unknown
}

/** Returns the kind and the name of the constraint, if this error of SQLite is about one. */
export function constraintIn(error: { readonly errcode?: unknown; readonly message?: unknown }): Details | undefined {
  const { errcode, message } = error
  if (typeof errcode !== 'number' || (errcode & 0xff) !== sqliteConstraint) return undefined

  // SQLite reports a violated foreign key with ON DELETE RESTRICT under the number for triggers, so go by the message.
  const kindNumber = errcode >> 8
  const kind = message === 'FOREIGN KEY constraint failed' ? 'FOREIGNKEY' : constraintKinds[kindNumber - 1]

  // For example, "UNIQUE constraint failed: users.email" gives "users.email".
  const constraint = /^[ A-Z]+ constraint failed: (.+)/s.exec(String(message))?.[1]
  return {
    code: kind === undefined ? 'SQLITE_CONSTRAINT' : `SQLITE_CONSTRAINT_${kind}`,
    data: constraint === undefined ? undefined : { constraint },
  }
}

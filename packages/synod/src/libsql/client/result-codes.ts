/**
 * The names of SQLite's result codes. The low byte of a code is its primary code, and the rest numbers the variant.
 *
 * @module
 */

const primaryNames: readonly string[] = `OK ERROR INTERNAL PERM ABORT BUSY LOCKED NOMEM READONLY INTERRUPT IOERR CORRUPT
  NOTFOUND FULL CANTOPEN PROTOCOL EMPTY SCHEMA TOOBIG CONSTRAINT MISMATCH MISUSE NOLFS AUTH FORMAT RANGE NOTADB NOTICE
  WARNING`.split(/\s+/)

/** The variants that a statement can cause, from number 1. The others are faults of the disk, which stop a member. */
const variantNames: Readonly<Record<string, readonly string[]>> = {
  ERROR: ['MISSING_COLLSEQ', 'RETRY', 'SNAPSHOT'],
  ABORT: ['', 'ROLLBACK'],
  LOCKED: ['SHAREDCACHE', 'VTAB'],
  CORRUPT: ['VTAB', 'SEQUENCE', 'INDEX'],
  CONSTRAINT: 'CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE'.split(
    ' ',
  ),
}

export const resultCodes = { error: 1, busy: 5, readOnly: 8, interrupt: 9, tooBig: 18, misuse: 21 } as const

/** Returns a name such as `SQLITE_CONSTRAINT`. */
export function primaryNameOf(code: number): string {
  const primary = code & 0xff
  return `SQLITE_${primaryNames[primary] ?? `UNKNOWN_${primary}`}`
}

/** Returns a name such as `SQLITE_CONSTRAINT_UNIQUE`, or the primary name if the variant has none. */
export function extendedNameOf(code: number): string {
  const variants = variantNames[primaryNames[code & 0xff] ?? '']
  const variant = variants?.[(code >> 8) - 1] ?? ''
  return variant === '' ? primaryNameOf(code) : `${primaryNameOf(code)}_${variant}`
}

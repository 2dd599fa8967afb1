/**
 * Dumps a file with SQLite's shell, and rearranges such a dump as other programs write theirs.
 *
 * @module
 */
import { execFileSync } from 'node:child_process'
import { present } from '../../../packages/synod/src/core/index.ts'

export function shellDumpOf(file: string, command: string): string {
  return execFileSync('sqlite3', ['-readonly', '-init', '/dev/null', file, command], {
    encoding: 'utf8',
    stdio: 'pipe',
  })
}

const counterLines = /^(?:DELETE FROM|INSERT INTO) sqlite_sequence\b.*\n/gm
const beginning = 'BEGIN TRANSACTION;\n'

export interface DumpStyle {
  readonly name: string
  rearrange(dump: string): string
}

/** The shell escapes the line breaks in values, so each line that these look for is a whole statement. */
export const dumpStyles: readonly DumpStyle[] = [
  { name: "the shell's dump", rearrange: (dump) => dump },
  {
    name: 'a dump with its counters first',
    rearrange(dump) {
      const counters = dump.match(counterLines) ?? []
      return dump.replace(counterLines, '').replace(beginning, beginning + counters.join(''))
    },
  },
  { name: 'a dump that deletes no counters', rearrange: (dump) => dump.replace('DELETE FROM sqlite_sequence;\n', '') },
  {
    name: "a dump in D1's form",
    rearrange(dump) {
      const statements = dump.slice(dump.indexOf(beginning) + beginning.length, dump.lastIndexOf('COMMIT;'))
      return `PRAGMA defer_foreign_keys=TRUE;\n${statements}`
    },
  },
]

/** Consecutive seeds take turns. */
export function styleOf(seed: number): DumpStyle {
  return present(dumpStyles[seed % dumpStyles.length], 'a seed is not negative')
}

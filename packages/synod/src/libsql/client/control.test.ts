import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { planOf } from '../../sqlite/operator/script-plan.ts'
import { controlOf } from './control.ts'

// Goal: where Synod interprets `PRAGMA foreign_keys` in SQLite's place, each spelling means what it means to SQLite.

const names = [' foreign_keys', '"FOREIGN_KEYS"', ' main.foreign_keys', " 'temp' . [foreign_keys]", ' no.foreign_keys']
const forms = ['=#', ' == #;', '==#', '(#)', ' /* ; */ ( # ) ;; -- end', ' = = #', ' === #', ' #', ' (#', ' = # #']
const values = [
  ..."ON off Yes no true FALSE full DEFAULT 'on' \"off\" [yes] `true` '' é".split(' '),
  ..."0 1 2 001 +1 -1 1.5 0.9 .5 1. 1e3 1E-3 +1.5e+3 0x1 0x100 256 257 4294967297 '+1' '1x'".split(' '),
  ..."+on 1x 0xg 1e ? $a x'01' '".split(' '),
  '+ 1',
  '1 .5',
  "' 1'",
]
const pragmas = names.flatMap((name) =>
  forms.flatMap((form) => values.map((value) => `PRAGMA${name}${form.replaceAll('#', () => value)}`)),
)

type Reading = boolean | 'refused'

function misreadBy(read: (sql: string) => Reading): string[] {
  using db = new DatabaseSync(':memory:')

  const readBySqlite = (sql: string): Reading => {
    try {
      db.exec(sql)
    } catch {
      return 'refused'
    }
    return db.prepare('PRAGMA foreign_keys').get()?.['foreign_keys'] === 1
  }
  return pragmas.filter((sql) => read(sql) !== readBySqlite(sql))
}

test('a connection reads each spelling of the pragma as SQLite does', () => {
  const misread = misreadBy((sql) => {
    const control = controlOf(sql)
    return control?.type === 'set-foreign-keys' ? control.isOn : 'refused'
  })

  expect(misread).toEqual([])
})

test("an operator's script reads each spelling of the pragma as SQLite does", () => {
  const misread = misreadBy((sql) => {
    try {
      return planOf(`${sql}\n; DELETE FROM t`).keysOff === undefined
    } catch {
      return 'refused'
    }
  })

  expect(misread).toEqual([])
})

test.for(['PRAGMA foreign_keys = OFF; SELECT 1', 'COMMIT; SELECT 1'])(
  '%j is left to SQLite, which refuses it',
  (sql) => {
    expect(controlOf(sql)).toBeUndefined()
  },
)

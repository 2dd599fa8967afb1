import { expect, test } from 'vitest'
import { apply, context, open, run, tentatively, type Store } from '../../../../test/fixtures/sqlite-store.ts'
import { sqlite } from '../../index.ts'

// Migration tools change a table by rebuilding it: they switch foreign keys off, copy the table, and drop the original.
// SQLite ignores that pragma inside a transaction, where every migration runs, so Synod emulates it. Otherwise the DROP
// would run the foreign keys' _actions_, such as ON DELETE CASCADE, on the rows that refer to the table.
//
// Goal: a migration can rebuild a table that others refer to, and neither loses rows nor leaves a violation.
// Method: `run` applies SQL as a command to a storage in memory, and `tentatively` keeps a change unless it throws.

const off = 'PRAGMA foreign_keys=OFF;'
/** Rebuilds the table `parent` as migration tools do, with the rows that match `where`. */
const rebuild = (where = 'true'): string =>
  `CREATE TABLE copy (id INTEGER PRIMARY KEY, name NOT NULL, boss REFERENCES parent ON DELETE CASCADE);
   INSERT INTO copy SELECT * FROM parent WHERE ${where}; DROP TABLE parent; ALTER TABLE copy RENAME TO parent;`

/**
 * Returns a store with the parents 1 and 2 and a child of parent 2, which has not run this migration yet. `action` is
 * the ON DELETE and ON UPDATE action of the child's foreign key.
 */
function openBefore(migration: string, action = 'CASCADE'): Store {
  const schema = `CREATE TABLE parent (id INTEGER PRIMARY KEY, name, boss REFERENCES parent ON DELETE CASCADE);
    CREATE TABLE child (parent DEFAULT 1 REFERENCES parent ON DELETE ${action} ON UPDATE ${action})`
  const previous = sqlite({ migrations: [schema], apply })
  const store = open(undefined, sqlite({ previous, migrations: [schema, migration], apply }))

  run(store, `INSERT INTO parent VALUES (1, 'a', NULL), (2, 'b', 1)`)
  run(store, 'INSERT INTO child VALUES (2)')
  return store
}

const migrate = (store: Store): unknown => tentatively(store, () => store.migrate(2, context))

/** Checks that the child still has its parent, and that foreign keys are enforced. There is no parent 9. */
function expectIntact(store: Store): void {
  expect(run(store, 'SELECT name, boss FROM child JOIN parent ON id = parent')).toEqual([{ name: 'b', boss: 1 }])
  expect(() => run(store, 'INSERT INTO child VALUES (9)')).toThrow('FOREIGN KEY')
  // This commits, which fails if SQLite still counts a violation.
  store.snapshot().close()
}

test.each(['CASCADE', 'SET NULL', 'SET DEFAULT', 'RESTRICT', 'NO ACTION'])(
  'a rebuild keeps the rows with %s',
  (action) => {
    // The table is rebuilt twice: with foreign keys switched off, and then with them on.
    const store = openBefore(`${off} ${rebuild()} PRAGMA foreign_keys=ON; ${rebuild()}`, action)

    migrate(store)

    expectIntact(store)
  },
)

test.each([
  ['no pragma', rebuild()],
  ['other pragmas', `pragma defer_foreign_keys = true; PRAGMA foreign_keys(0); ${rebuild()} PRAGMA foreign_key_check`],
  ['other spellings', `PRAGMA main."foreign_keys" == 'off'; ${rebuild()} PRAGMA foreign_key_check(child)`],
  ['a byte-order mark and CRLF', `\uFEFF-- rebuild\n${off}\n${rebuild()}\n`.replaceAll('\n', '\r\n')],
  ['a temporary violation', `${off} INSERT INTO child VALUES (9);; DELETE FROM child WHERE parent = 9`],
  ['a trigger', `${off} CREATE TRIGGER t AFTER UPDATE ON parent BEGIN SELECT 1; END; UPDATE parent SET name = name`],
])('a migration with %s runs, and the actions work afterwards', (_, migration) => {
  const store = openBefore(migration)

  migrate(store)

  expectIntact(store)

  // Parent 1 is the `boss` of parent 2, so this cascades to parent 2, and from there to the child.
  run(store, 'DELETE FROM parent WHERE id = 1')
  expect(run(store, 'SELECT * FROM child')).toEqual([])
})

test.each([off + rebuild('id = 1'), 'DROP TABLE parent', `${off} UPDATE child SET parent = 9`])(
  'a migration that leaves a violation changes nothing (%#)',
  (migration) => {
    const store = openBefore(migration)

    expect(() => migrate(store)).toThrow('a row of child refers to a missing row of parent')
    expectIntact(store)
  },
)

test.each(['DELETE FROM parent', 'UPDATE parent SET id = id + 5', 'REPLACE INTO parent SELECT * FROM parent'])(
  'an action that is switched off does not run unnoticed: %s',
  (sql) => {
    // The emulation can suppress actions only for DROP TABLE, so it refuses any other statement that would run one
    // while foreign keys are off. That shows as soon as a storage is opened, which tries all its migrations.
    expect(() => openBefore(off + sql)).toThrow('can be switched off only for DROP TABLE')
    expect(() => openBefore(`${off} PRAGMA foreign_keys = ON; ${sql}`)).not.toThrow()
  },
)

import { choose, type RandomState } from '../../core/index.ts'
import { pick } from '../../simulator/index.ts'
import type { SqlSession } from '../../sqlite/interactive/session.ts'
import type { PagesPlan } from './plan.ts'
import { initialSchema, randomTransaction, type RandomStatement } from './statements.ts'

/**
 * What becomes one run. The statements of a `group` are single writes that have waited together. Those of a `script` are
 * outside any transaction too, but end at the first failure.
 */
export interface Script {
  readonly kind: 'single' | 'group' | 'script' | 'commit' | 'rollback'
  readonly statements: readonly RandomStatement[]
  readonly hasForeignKeys: boolean
}

/** Returns the statements of the first transaction. */
export function schemaOf(hasPlainSchema: boolean): string[] {
  const schema = initialSchema.filter((sql) => !hasPlainSchema || !sql.includes('VIRTUAL'))
  return [
    ...schema,
    'CREATE TABLE t (v)',
    "CREATE TABLE twin AS SELECT 'main' AS v",
    'CREATE TABLE words (word TEXT)',
    'CREATE INDEX words_in_order ON words (word)',
    'CREATE VIEW own_counters AS SELECT changes(), last_insert_rowid()',
    'CREATE VIEW twin_and_counters AS SELECT v, changes(), last_insert_rowid() FROM twin',
  ]
}

/** Returns a statement that adds rows to the table `t (v)`. Each takes one page. */
export function insertPages(count: number, letter = 'x'): string {
  const numbers = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})`
  return `${numbers} INSERT INTO t SELECT n || printf('%.3000c', '${letter}') FROM numbers`
}

/** `$N` stands for a small number. */
const singles = [
  'VACUUM',
  'PRAGMA incremental_vacuum',
  'PRAGMA incremental_vacuum($N)',
  'PRAGMA application_id = $N',
  'PRAGMA recursive_triggers = $N',
  'PRAGMA case_sensitive_like = $N',
  'PRAGMA ignore_check_constraints = $N',
  'PRAGMA secure_delete = $N',
  "INSERT INTO counters SELECT 'a' LIKE 'A', recursive_triggers FROM pragma_recursive_triggers",
  'INSERT INTO counters VALUES (changes(), last_insert_rowid())',
  'INSERT INTO counters VALUES (changes(), last_insert_rowid())',
  "INSERT INTO owners (name) VALUES ('a'), ('b') RETURNING name",
  insertPages(3),
  insertPages(40),
  "UPDATE t SET v = '$N' || substr(v, 2) WHERE rowid % 50 = $N",
  'DELETE FROM t WHERE rowid > 20 + $N',
]

/** The temporary table `twin` hides a main one. */
const temporaries = [
  'CREATE TEMP TABLE notes (id INTEGER PRIMARY KEY, note)',
  "CREATE TEMP TABLE twin AS SELECT 'temporary' AS v",
  'CREATE TEMP VIEW seen_counters AS SELECT rowid, * FROM counters',
  'CREATE TEMP TRIGGER note_owner AFTER INSERT ON owners BEGIN INSERT INTO counters VALUES (0, 0); END',
  'INSERT INTO notes (note) VALUES ($N)',
  'INSERT INTO notes (note) VALUES ($N)',
  'INSERT INTO counters SELECT count(*), max(note) FROM notes',
  "INSERT INTO owners (name) VALUES ('name$N')",
  "UPDATE twin SET v = substr(v, 1, 4) || '$N'",
  'DROP TABLE notes',
  'DROP TABLE twin',
  "CREATE TABLE main.twin AS SELECT 'main' AS v",
]

/** Each definition raises the schema's version by one, so an undone one and another member's often have the same. */
const definitions = [
  'CREATE TABLE s$N (a DEFAULT $N, b)',
  'CREATE TABLE s$N (b, a DEFAULT $N)',
  'DROP TABLE s$N',
  'INSERT INTO s$N (b) VALUES ($N)',
  'INSERT INTO s$N (b) VALUES ($N)',
  'ALTER TABLE words ALTER COLUMN word TO word TEXT COLLATE NOCASE',
  'ALTER TABLE words ALTER COLUMN word TO word TEXT',
  "INSERT INTO words VALUES (substr('abc', $N + 1, 1)), (substr('ABC', $N + 1, 1))",
  "INSERT INTO counters SELECT count(*), $N FROM words WHERE word >= 'b'",
]

const grouped = [
  "INSERT INTO owners (name) VALUES ('name$N')",
  'INSERT OR ROLLBACK INTO owners (id) VALUES ($N)',
  'INSERT OR FAIL INTO owners (id) VALUES (NULL), ($N)',
  'INSERT INTO pets VALUES ($N)',
  'DELETE FROM owners WHERE id = $N',
  'INSERT INTO counters VALUES (changes(), last_insert_rowid())',
  'INSERT INTO t$N (a, b) VALUES ($N, $N)',
  'INSERT INTO notes (note) VALUES ($N)',
]

const savepoints = ['SAVEPOINT step', 'SAVEPOINT step', 'ROLLBACK TO step', 'ROLLBACK TO step']

/** Copies the long values to other pages, and frees the old ones without changing them. */
export const rebuildScript: Script = scriptOf('commit', [
  'CREATE TABLE old_t AS SELECT * FROM t',
  'DROP TABLE t',
  'CREATE TABLE t AS SELECT * FROM old_t',
  'DROP TABLE old_t',
])

function scriptOf(kind: Script['kind'], texts: readonly string[]): Script {
  return { kind, statements: texts.map((sql) => ({ sql, values: [] })), hasForeignKeys: true }
}

export function createsTemporaryObject({ statements }: Script): boolean {
  return statements.some(({ sql }) => sql.startsWith('CREATE TEMP'))
}

export function randomScript(random: RandomState, plan: PagesPlan, session: SqlSession): Script {
  // If such an object is lost, the member would create it again, while plain SQLite still has it.
  const objects = [...session.temporaryObjects, ...session.lostObjects]
  const createsAgain = ({ sql }: RandomStatement): boolean =>
    objects.some(({ name }) => /^CREATE (?:TEMP \w+ |TABLE main\.)(\w+)/.exec(sql)?.[1] === name)

  for (;;) {
    const script = anyScript(random, plan)
    if (!script.statements.some(createsAgain)) return script
  }
}

function anyScript(random: RandomState, { hasPlainSchema, hasLargeTransactions, theme }: PagesPlan): Script {
  const fill = (templates: readonly string[]): string =>
    pick(random, templates).replaceAll('$N', () => String(choose(random, 3)))
  const some = (templates: readonly string[]): string[] =>
    Array.from({ length: 2 + choose(random, 4) }, () => fill(templates))

  const dice = choose(random, 100)
  const refilledPages = hasLargeTransactions ? 1100 : 60
  if (dice < 3) return scriptOf('commit', ['DELETE FROM t', insertPages(refilledPages, pick(random, ['x', 'y', 'z']))])
  if (dice < 4) return rebuildScript

  const preferred = { 'temporary objects': temporaries, definitions, nothing: undefined }[theme]
  const isPreferred = preferred !== undefined && choose(random, 3) > 0
  const ungrouped = isPreferred ? preferred : [...singles, ...singles, ...temporaries, ...definitions]
  const mixed = isPreferred ? preferred : [...ungrouped, ...grouped, ...grouped]

  if (dice < 40) return scriptOf('single', [fill(ungrouped)])
  if (dice < 50) return scriptOf('group', some(grouped))
  if (dice < 58) return scriptOf('script', some(mixed.filter((sql) => sql !== 'VACUUM')))

  const kind = choose(random, isPreferred ? 3 : 8) === 0 ? 'rollback' : 'commit'
  if (dice < 68 || hasPlainSchema || isPreferred) return scriptOf(kind, some([...mixed, ...savepoints]))
  return { kind, statements: randomTransaction(random), hasForeignKeys: choose(random, 4) > 0 }
}

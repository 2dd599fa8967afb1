import { choose, type RandomState } from '../../core/index.ts'
import { pick } from '../../simulator/index.ts'
import type { PagesPlan } from './plan.ts'
import { initialSchema, randomTransaction, type RandomStatement } from './statements.ts'

/** What becomes one run. The statements of a `group` are single writes that have waited together. */
export interface Script {
  readonly kind: 'single' | 'group' | 'commit' | 'rollback'
  readonly statements: readonly RandomStatement[]
  readonly hasForeignKeys: boolean
}

/** Returns the statements of the first transaction. */
export function schemaOf(hasPlainSchema: boolean): string[] {
  const schema = initialSchema.filter((sql) => !hasPlainSchema || !sql.includes('VIRTUAL'))
  return [...schema, 'CREATE TABLE t (v)']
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
  'CREATE TEMP TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, note)',
  'CREATE TEMP TRIGGER IF NOT EXISTS note_owner AFTER INSERT ON owners BEGIN INSERT INTO counters VALUES (0, 0); END',
  'INSERT INTO notes (note) VALUES ($N)',
  'INSERT INTO counters SELECT count(*), max(note) FROM notes',
  'DROP TABLE notes',
  insertPages(3),
  insertPages(40),
  "UPDATE t SET v = '$N' || substr(v, 2) WHERE rowid % 50 = $N",
  'DELETE FROM t WHERE rowid > 20 + $N',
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

export function randomScript(random: RandomState, { hasPlainSchema, hasLargeTransactions }: PagesPlan): Script {
  const fill = (templates: readonly string[]): string =>
    pick(random, templates).replaceAll('$N', () => String(choose(random, 3)))
  const some = (templates: readonly string[]): string[] =>
    Array.from({ length: 2 + choose(random, 4) }, () => fill(templates))

  const dice = choose(random, 100)
  const refilledPages = hasLargeTransactions ? 1100 : 60
  if (dice < 3) return scriptOf('commit', ['DELETE FROM t', insertPages(refilledPages, pick(random, ['x', 'y', 'z']))])
  if (dice < 4) return rebuildScript
  if (dice < 40) return scriptOf('single', [fill(singles)])
  if (dice < 55) return scriptOf('group', some(grouped))

  const kind = choose(random, 8) === 0 ? 'rollback' : 'commit'
  if (dice < 65 || hasPlainSchema) return scriptOf(kind, some([...singles, ...grouped]))
  return { kind, statements: randomTransaction(random), hasForeignKeys: choose(random, 4) > 0 }
}

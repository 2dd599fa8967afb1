/** Requests for the URL that are blown up by repetition or nesting, in their JSON or in their SQL. */
import { Malformed } from '../../../packages/synod/src/core/index.ts'
import { controlOf } from '../../../packages/synod/src/libsql/client/control.ts'
import { encodeBaton, firstBaton } from '../../../packages/synod/src/libsql/hrana/baton.ts'
import { refusalAfterLoss, refusalOfFutileStatement } from '../../../packages/synod/src/libsql/hrana/refusals.ts'
import { mayWaitForLock } from '../../../packages/synod/src/libsql/hrana/lock-use.ts'
import { costOfJson, costOfSql } from '../../../packages/synod/src/libsql/hrana/request-cost.ts'
import { parseMessage, type Message } from '../../../packages/synod/src/libsql/hrana/requests.ts'
import { isReadOnly, mayCreateTemporaryObject } from '../../../packages/synod/src/sqlite/statements/statement-kind.ts'
import { tryStatementOf } from '../../../packages/synod/src/libsql/pages/sql/statement.ts'
import { statementsIn } from '../../../packages/synod/src/sqlite/statements/split-statements.ts'
import type { Draw } from '../draw.ts'
import { accepts, check, type Target } from '../target.ts'

/** Quadratic time shows at the smaller sizes, and an object for each token at the largest. */
const sizes = [50_000, 50_000, 200_000, 200_000, 200_000, 3_000_000]

/** A text of the form `head opening… middle closing… tail`. In `opening`, each `%` becomes the repetition's number. */
type Pattern = readonly [head: string, opening: string, middle?: string, closing?: string, tail?: string]

const sqlPatterns: readonly Pattern[] = [
  ['INSERT INTO t VALUES ', '(1,1),', '(1,1)'],
  ['INSERT INTO t SELECT * FROM (VALUES ', "('a%'),", "('')", '', ')'],
  ['WITH v AS (VALUES ', '(1),', '(1)) SELECT * FROM v'],
  ['WITH ', 'v% AS (SELECT 1), ', 'v AS (SELECT 1) DELETE FROM t'],
  ['SELECT ', '(', '1', ')'],
  ['SELECT ', 'date(', '1', ')'],
  ['SELECT 1 IN (', ':p%,', '?)'],
  ["SELECT '", "''", "'"],
  ['SAVEPOINT "', '""', '"'],
  ['', '/**/ ', 'COMMIT'],
  ['PRAGMA foreign_keys = ', '-', '1'],
  ['ALTER TABLE t ALTER COLUMN a TO a CHECK (a IN (', '1,', '1))'],
  ['CREATE TRIGGER r AFTER INSERT ON t BEGIN ', 'SELECT 1;', 'END'],
  ['', 'SELECT %;'],
  ['', 'BEGIN;'],
]

const sqlHeads = ['', 'SELECT ', 'WITH ', 'CREATE ', 'PRAGMA ', 'ROLLBACK ', 'ALTER TABLE ']
const sqlPieces = [...'\'"`[]()?:$;,-/* \n1a%'.split(''), '--', '/*', '::', '$a(', 'temp', 'create ', 'date(', 'END']

const jsonPatterns: readonly Pattern[] = [
  ['{"requests":[],"other":', '[', '', ']', '}'],
  ['{"requests":[],"other":', '{"a":', '0', '}', '}'],
  ['{"requests":[],"other":[', '{},', '{}]}'],
  ['{"requests":[],"other":{', '"k%":0,', '"k":0}}'],
  ['{"requests":[', '{"type":"execute","stmt":{"sql":"SELECT %"}},', '{"type":"close"}]}'],
  ['{"requests":[{"type":"execute","stmt":{"sql":"SELECT ?","args":[', '{"type":"null"},', '{"type":"null"}]}}]}'],
  ['{"requests":[{"type":"execute","stmt":{"sql":"SELECT ?","args":[{"type":"integer","value":"', '9', '"}]}}]}'],
  [
    '{"requests":[{"type":"batch","batch":{"steps":[{"stmt":{"sql":"SELECT 1"},"condition":',
    '{"type":"not","cond":',
    '{"type":"is_autocommit"}',
    '}',
    '}]}}]}',
  ],
  [
    `{"requests":[{"type":"store_sql","sql_id":1,"sql":"${'SELECT 1;'.repeat(5000)}"},`,
    '{"type":"sequence","sql_id":1},',
    '{"type":"close"}]}',
  ],
]

const batonInTransaction = encodeBaton({ ...firstBaton, isInTransaction: true, place: { owner: 'a', key: 'k' } })

function blownUp([head, opening, middle = '', closing = '', tail = '']: Pattern, size: number): string {
  const count = Math.ceil(size / (opening.replaceAll('%', String(size)).length + closing.length))
  const openings = opening.includes('%')
    ? Array.from({ length: count }, (_, at) => opening.replaceAll('%', String(at))).join('')
    : opening.repeat(count)

  return head + openings + middle + closing.repeat(count) + tail
}

function randomSqlPattern(draw: Draw): Pattern {
  const pieces = (count: number): string => Array.from({ length: count }, () => draw.of(sqlPieces)).join('')
  return [draw.of(sqlHeads), pieces(1 + draw.below(3)), pieces(draw.below(3)), draw.of(['', '', ')'])]
}

function bodyOf(draw: Draw): string {
  const size = draw.of(sizes)
  if (draw.chance(0.25)) return blownUp(draw.of(jsonPatterns), size)

  const sql = blownUp(draw.chance(0.5) ? draw.of(sqlPatterns) : randomSqlPattern(draw), size)
  const request = draw.chance(0.5) ? { type: 'execute', stmt: { sql } } : { type: 'sequence', sql }
  return JSON.stringify({ baton: draw.of([null, batonInTransaction]), requests: [request, { type: 'close' }] })
}

/** Yields the statements that the message itself spells out. */
function* textsOf({ requests }: Message): Generator<string> {
  for (const request of requests) {
    if (request.type === 'execute' && typeof request.statement.sql === 'string') yield request.statement.sql
    if (request.type === 'sequence' && typeof request.sql === 'string') yield* statementsIn(request.sql)
  }
}

/** Does what a member does with a statement's text on its own thread. */
function examine(sql: string): void {
  controlOf(sql)
  isReadOnly(sql)
  mayCreateTemporaryObject(sql)

  const statement = tryStatementOf(sql)
  if (statement === undefined) return

  for (const name of statement.names) check(name.length <= sql.length, 'a name is part of the text')
}

/** The limits of limits.ts are this target's main check. */
export const largeRequest: Target = {
  input: (draw) => Buffer.from(bodyOf(draw)),
  run: (input) =>
    accepts(() => {
      costOfJson(input)
      const message = parseMessage('pipeline', input)

      costOfSql(message)
      mayWaitForLock(message, undefined)
      refusalAfterLoss(message)
      refusalOfFutileStatement(message, false)

      for (const sql of textsOf(message)) examine(sql)
    }, Malformed),
}

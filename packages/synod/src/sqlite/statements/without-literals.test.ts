import { expect, test } from 'vitest'
import { withoutLiterals } from './without-literals.ts'

test.for([
  ["SELECT * FROM t WHERE a = 'it''s' AND b IN (1, 23)", 'SELECT * FROM t WHERE a = ? AND b IN (?, ?)'],
  ["VALUES (x'00ff', X'', 0x1F, 1.5e-3, .5, 1_000, -7)", 'VALUES (?, ?, ?, ?, ?, ?, -?)'],
  ['SELECT t1.c2, "it\'s", [3], x FROM t1', 'SELECT t1.c2, "it\'s", [3], x FROM t1'],
  ['SELECT ?1, :a2, $3', 'SELECT ?1, :a2, $3'],
  ["/* ann */ SELECT\n  a -- bob's\nFROM t", 'SELECT a FROM t'],
  ['ALTER TABLE "t" ADD "c" DEFAULT "ann" REFERENCES "u"', 'ALTER TABLE "t" ADD "c" DEFAULT ? REFERENCES "u"'],
  ['PRAGMA key = "ann"', 'PRAGMA key = ?'],
  ["SELECT 'never closed", 'SELECT ?'],
] as const)('%s', ([sql, shown]) => {
  expect(withoutLiterals(sql)).toBe(shown)
})

test('a long statement is cut after its literals are gone', () => {
  expect(withoutLiterals(`SELECT '${'a'.repeat(1000)}' FROM t`)).toBe('SELECT ? FROM t')
  expect(withoutLiterals(`SELECT ${'1,'.repeat(1000)}`)).toMatch(/^SELECT [?,]{493}…$/)
})

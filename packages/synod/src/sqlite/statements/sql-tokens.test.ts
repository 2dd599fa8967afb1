import fc from 'fast-check'
import { expect, test } from 'vitest'
import { hasLineHiddenInComment, scanTokens, tokenCountOf } from './sql-tokens.ts'

const wordCharacter = /[\w$\u0080-\uffff]/.source

/** The same grammar in its plainest form, which is too slow for long texts. Group 1 is what SQLite skips. */
const grammar = new RegExp(
  [
    /(--[^\n]*|\/\*[^]*?(?:\*\/|$)|\uFEFF)/.source,
    /(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]/.source,
    /\?\d*/.source,
    `[:@#$](?:${wordCharacter}|::)+${/(?:\([^\t-\r )]*\))?/.source}`,
    `${wordCharacter}+|\\S`,
  ].join('|'),
  'g',
)

const characters = '\'"`[]()?:@#$;,.-/*_aZ09 \n\t\v\0é\u00a0\uFEFF'.split('')
const pieces = [...characters, '--', '/*', '*/', '::', "''", '$a(']
const texts = fc.array(fc.constantFrom(...pieces), { maxLength: 30, size: 'max' }).map((all) => all.join(''))

test('finds the tokens that the grammar describes', () => {
  fc.assert(
    fc.property(texts, (text) => {
      const sql = `SELECT ${text}`
      const matches = [...sql.matchAll(grammar)].filter(([, skipped]) => skipped === undefined)

      const found = Array.from(scanTokens(sql), ({ start, end }) => [start, end])

      expect(found).toEqual(matches.map((match) => [match.index, match.index + match[0].length]))
      expect(tokenCountOf(sql)).toBe(matches.length)
    }),
    { numRuns: 2000 },
  )
})

test('skips the semicolons before the first statement, and removes the quotes from names', () => {
  const tokens = [...scanTokens(`; /* ; */ ;select "a""b", [c];`)]

  expect(tokens.map(({ word }) => word)).toEqual(['SELECT', '"A""B"', ',', '[C]', ';'])
  expect(tokens.map(({ name }) => name)).toEqual(['select', 'a"b', ',', 'c', ';'])
})

test.for([
  ['DELETE FROM t -- one row\rWHERE id = 1', true],
  ['DELETE FROM t -- one row\r\nWHERE id = 1', false],
  ['DELETE FROM t\rWHERE id = 1 -- one row\r\r', false],
  ["INSERT INTO t VALUES ('-- a\rb') /* -- c\rd */", false],
] as const)('a carriage return hides a line in %j: %s', ([sql, isHidden]) => {
  expect(hasLineHiddenInComment(sql)).toBe(isHidden)
})

import { describe, expect, test } from 'vitest'
import { caseOf, header, invoke, jepsenLog, ok, parseErrorOf } from '../../../test/fixtures/history/history-files.ts'
import { parseHistories } from '../index.ts'

// An invalid history file is refused with a message that says what is wrong and where, whatever its format.
// `parseErrorOf` returns that message.
//
// The tests build their files from valid pieces, and spoil one detail:
//
// - `header`, `invoke` and `ok` are the JSON lines of Synod's own format, in which client a writes 1 to a register and
//   gets the result null.
// - `jepsenLog` and `edn` build a file in Jepsen's or Porcupine's format, from the events of one process.
// - `caseOf(operationFields, caseFields)` builds a JSON list with one "case", which is a whole history. It has one
//   operation, called at time 1. The arguments add fields to the operation and to the case.

describe('input that a message quotes', () => {
  test('is truncated, and its control characters are escaped', () => {
    // Terminal escape sequences, a change of text direction, and a long run of binary junk. The replacement character
    // is printable, so it needs no escape.
    const replacementCharacter = '\uFFFD'
    const junk = `\u0000${replacementCharacter}`.repeat(100)
    const message = parseErrorOf(`\u001B[2J\u009B2J\u202E${junk}`)

    expect(message).toContain(String.raw`found \u001b[2J\u009b2J\u202e\u0000` + replacementCharacter)
    expect(message).not.toMatch(/[\p{Cc}\u202E]/u)
    expect(message.length).toBeLessThan(800)
  })

  test("is escaped in a client's name too", () => {
    const response = ok.replace('"a"', String.raw`"\u001b"`)

    expect(parseErrorOf(header, response)).toContain(String.raw`a call by \u001b`)
  })
})

/** A file in Porcupine's EDN, with these events of process 0. */
const edn = (...events: string[]): string => events.map((event) => `{:process 0, ${event}}`).join('\n')
/** An event for `edn`: the invocation of a put. */
const ednPut = ':type :invoke, :f :put, :key "a", :value "x"'

/** A history of the `store` model with one call, whose operation and result are given as JSON. */
const storeCall = (operation: string, result: string): string =>
  [
    header.replace('register', 'store'),
    invoke.replace('{"type":"write","value":1}', operation),
    ok.replace('null', result),
  ].join('\n')

test.each([
  { file: header.replace('}', ',"inital":5}'), expected: 'line 1: unknown field "inital"' },
  { file: `${header}\n${invoke.replace('"time"', '"id":3,"time"')}`, expected: 'line 2: unknown field "id"' },
  {
    file: storeCall('{"type":"get","key":"a","serialisable":true}', 'null'),
    expected: 'line 2: unknown field "serialisable"',
  },
  {
    file: storeCall('{"type":"get","key":"a"}', '{"type":"get","revision":1,"kvs":[],"cont":1}'),
    expected: 'line 3: unknown field "cont"',
  },
  { file: caseOf('"return":2,"op":"put","value":1', ',"inital":5'), expected: 'case 1: unknown field "inital"' },
  { file: caseOf('"return":2,"op":"get","reslt":1'), expected: 'case 1: unknown field "reslt"' },
  { file: edn(':type :invoke, :f :get, :key "a", :vaule nil'), expected: 'line 1: unknown field :vaule' },
  {
    file: `${header}\n${invoke.replace('"value":1', '"value":1,"value":2')}`,
    expected: 'line 2: the field "value" appears twice',
  },
  { file: edn(`${ednPut}, :key "b"`), expected: 'line 1: the field :key appears twice' },
])('an unknown or repeated field is refused: $expected', ({ file, expected }) => {
  expect(parseErrorOf(file)).toContain(expected)
})

test.each([
  { why: 'a write returns a number', file: [header, invoke, ok.replace('null', '5')].join('\n') },
  {
    why: 'a put returns the result of a get',
    file: storeCall('{"type":"put","key":"a","value":"1"}', '{"type":"get","revision":1,"kvs":[]}'),
  },
  { why: 'another operation', file: edn(ednPut, ':type :ok, :f :append, :key "a", :value "x"') },
  { why: 'another key', file: edn(ednPut, ':type :ok, :f :put, :key "b", :value "x"') },
  { why: 'another value', file: edn(ednPut, ':type :ok, :f :put, :key "a", :value "y"') },
  { why: 'a second call in its place', file: edn(ednPut, ednPut) },
  { why: ':ok with other arguments', file: jepsenLog(':invoke :write 1', ':ok :write 2') },
  { why: ':fail with other arguments', file: jepsenLog(':invoke :cas [1 2]', ':fail :cas [2 3]') },
  { why: ':info with other arguments', file: jepsenLog(':invoke :write 1', ':info :write 2') },
])('a response to another call is refused: $why', ({ file }) => {
  expect(parseErrorOf(file)).toMatch(/^line \d: expected a response to the (:\w+ )?call in line \d/)
})

test.each([
  { name: 'an empty list of cases', file: '[]', expected: 'no history found' },
  {
    name: 'a return before its call',
    file: caseOf('"return":0,"op":"put","value":1'),
    expected: 'case 1, operation 1: it returns at 0, before its call at 1',
  },
  {
    name: 'a get without a result',
    file: caseOf('"return":2,"op":"get"'),
    expected: 'case 1, operation 1: get has no result',
  },
  {
    name: 'a decreasing time',
    file: edn(`${ednPut}, :time 5`, ':type :ok, :f :put, :key "a", :time 4'),
    expected: 'line 2: expected lines in the order of',
  },
  {
    name: 'an unknown escape',
    file: edn(ednPut.replace('"x"', String.raw`"\q"`)),
    expected: 'line 1: expected an escape',
  },
  {
    name: 'a keyword in quotes',
    file: edn(ednPut.replace(':put', '":put"')),
    expected: 'line 1: expected {:process N',
  },
])('$name is refused', ({ file, expected }) => {
  expect(parseErrorOf(file)).toContain(expected)
})

test('deep nesting is rejected before any code recurses into it', () => {
  const text = `${'['.repeat(20_000)}${']'.repeat(20_000)}`
  expect(() => parseHistories(text)).toThrow('line 1: values are nested more than 1000 levels deep')
})

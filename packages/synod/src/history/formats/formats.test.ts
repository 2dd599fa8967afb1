import { describe, expect, test } from 'vitest'
import { jepsenLog, parseErrorOf } from '../../../test/fixtures/history/history-files.ts'
import { parseHistory } from '../index.ts'

// Tests the history formats of other tools: Jepsen's log, Porcupine's EDN (Clojure's data notation), and a JSON list of
// "cases", each of which is a whole history. `parseErrorOf` returns the error message for a file, and `jepsenLog`
// builds a log from the events of one process.

describe('other formats are detected by their content, and errors name the line', () => {
  test.each([
    { name: 'an empty file', file: '', expected: /^expected a history: .* found nothing/ },
    { name: 'no known format', file: 'hello', expected: /^line 1: expected a history: our own JSON lines/ },
    { name: 'a case that is not an object', file: '[1]', expected: /^case 1: expected \{name: text, model/ },
    { name: 'a truncated list of cases', file: '[{"name":', expected: /^line 1: expected a list of cases/ },
    {
      name: 'EDN with an unknown operation',
      file: '{:process 0, :type :invoke, :f :pop, :key "0", :value nil}',
      expected: /^line 1: expected \{:process N/,
    },
    {
      name: 'EDN with a stray value',
      file: '{:process 0, :type :invoke, :f :get, :key "0" "x"}',
      expected: /^line 1: expected \{:process N/,
    },
    {
      name: 'a log with a foreign line',
      file: 'INFO  jepsen.util - 0\t:invoke\t:read\tnil\nhello',
      expected: /^line 2: expected INFO {2}jepsen.util/,
    },
    {
      name: 'a log with a missing argument',
      file: 'INFO  jepsen.util - 0\t:invoke\t:cas\t[1]',
      expected: /^line 1: expected INFO {2}jepsen.util/,
    },
    {
      name: 'a log with the wrong response',
      file: 'INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:ok\t:write\t1',
      expected: /^line 2: expected a response to the :read call in line 1/,
    },
  ])('$name', ({ file, expected }) => {
    expect(parseErrorOf(file)).toMatch(expected)
  })
})

test('nemesis lines are skipped, and a failed read counts as rejected', () => {
  // The nemesis is Jepsen's process that injects faults.
  const lines = [':nemesis\t:info\t:start\tnil', '0\t:invoke\t:read\tnil', '0\t:fail\t:read\t:timed-out']
  const { events } = parseHistory(lines.map((line) => `INFO  jepsen.util - ${line}`).join('\n'))

  expect(events.map(({ type }) => type)).toEqual(['invoke', 'rejected'])
})

test('EDN may have tabs and escapes in strings, and needs no commas', () => {
  const { events } = parseHistory('{ :process 0 :type :invoke :f :put :key "a\tb" :value "\\t\\"\\u00e9" :index 0 }')

  expect(events).toMatchObject([{ operation: { key: 'a\tb', value: '\t"é' } }])
})

test('a compare-and-set that failed with an error says nothing about the register', () => {
  const { events } = parseHistory(jepsenLog(':invoke :cas [1 2]', ':fail :cas :connection-refused'))

  expect(events.map(({ type }) => type)).toEqual(['invoke', 'rejected'])
})

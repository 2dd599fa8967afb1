import { describe, expect, test } from 'vitest'
import { header, invoke, ok, parseErrorOf } from '../../../test/fixtures/history/history-files.ts'
import { parseHistories, parseHistory } from '../index.ts'

// Tests Synod's own history format: a header line, and one line of JSON for each event. Most tests replace
// a part of three valid lines: `header` (model `register`), `invoke` (client a writes 1 at time 1), and `ok` (its
// response at time 2). `parseErrorOf` returns the error message for a file with the given lines.

describe("Synod's JSON lines", () => {
  test('may contain several histories and empty lines', () => {
    const secondHeader = header.replace('}', ',"initial":7,"name":"two"}')

    const [first, second] = parseHistories([header, invoke, '', ok, secondHeader, invoke].join('\n'))

    expect(first?.events).toHaveLength(2)
    expect(second).toMatchObject({ model: 'register', initial: 7, name: 'two', events: [{ type: 'invoke' }] })
  })

  test('with several histories are rejected by parseHistory', () => {
    expect(() => parseHistory([header, header].join('\n'))).toThrow('expected one history, found 2')
  })

  test('of another version are rejected with both versions and advice', () => {
    const message = parseErrorOf(header.replace('"version":1', '"version":2'))

    expect(message).toContain('line 1: the history has version 2, and this version of Synod reads version 1')
    expect(message).toContain('or record it again')
  })

  test('may have fields in any order, and CRLF or CR line endings', () => {
    const sorted = [
      '{"model":"register","synod":"history","version":1}',
      '{"client":"a","operation":{"type":"write","value":"\\"synod\\":\\"history\\""},"time":1,"type":"invoke"}',
      '{"client":"a","result":null,"time":2,"type":"ok"}',
    ]

    const history = parseHistory(sorted.join('\n'))

    expect(history).toMatchObject({ model: 'register', events: [{ type: 'invoke' }, { type: 'ok' }] })
    for (const end of ['\r\n', '\r']) expect(parseHistory(sorted.join(end))).toEqual(history)
  })

  test('may have an operation that contains the fields of a header', () => {
    const lines = [header.replace('register', 'own'), invoke.replace('1}}', '{"synod":"history"}}}')]

    expect(parseHistory(lines.join('\n')).events).toHaveLength(1)
  })
})

describe('invalid JSON lines', () => {
  const defects: { name: string; lines: string[]; expected: RegExp }[] = [
    {
      name: 'a header without a model',
      lines: ['{"synod":"history","version":1}'],
      expected: /^line 1: expected a history header.*model: text/,
    },
    { name: 'invalid JSON', lines: [header, invoke, 'oops'], expected: /^line 3: expected an event.*found oops/ },
    { name: 'a truncated line', lines: [header, invoke.slice(0, 30)], expected: /^line 2: expected an event/ },
    {
      name: 'an unknown type',
      lines: [header, '{"type":"fail"}'],
      expected: /^line 2: expected an event with the type invoke, ok/,
    },
    {
      name: 'a type inherited from Object.prototype',
      lines: [header, '{"type":"constructor"}'],
      expected: /^line 2: expected an event/,
    },
    {
      name: 'a non-numeric time',
      lines: [header, invoke.replace('"time":1', '"time":"1"')],
      expected: /^line 2: expected \{type: "invoke", time: number/,
    },
    {
      name: 'an operation of another model',
      lines: [header, invoke.replace('write', 'put')],
      expected: /^line 2: expected .*"cas", from: text/,
    },
    {
      name: 'a result of another model',
      lines: [header, invoke, ok.replace('null', '{}')],
      expected: /^line 3: expected a response to the call in line 2, with the result: null/,
    },
    {
      name: 'a response without a call',
      lines: [header, ok],
      expected: /^line 2: expected a call by a before its response/,
    },
    {
      name: 'two invocations',
      lines: [header, invoke, invoke],
      expected: /^line 3: expected a response to a's call in line 2/,
    },
    {
      name: 'decreasing times',
      lines: [header, invoke, ok.replace('"time":2', '"time":0')],
      expected: /^line 3: expected a time of 1 or later/,
    },
  ]

  test.each(defects)('with $name are refused', ({ lines, expected }) => {
    expect(parseErrorOf(...lines)).toMatch(expected)
  })
})

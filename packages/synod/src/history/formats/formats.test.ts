import { describe, expect, test } from 'vitest'
import { check, MalformedHistory, modelOf, parseHistories, parseHistory } from '../index.ts'

// Goal: if a history file for `synod check` is invalid, the message tells its author what is wrong, and where. Method:
// one defect in each file, mostly made by replacing a part of the three valid lines below.
//
// A history lists the calls of clients and their responses. Its "model", such as `register`, says which operations
// exist and how they behave. There are four formats: Synod's JSON lines, Jepsen's log, Porcupine's EDN (Clojure's data
// notation), and a JSON list of "cases", in which each case is a whole history.

const header = '{"synod":"history","version":1,"model":"register"}'
const invoke = '{"type":"invoke","time":1,"client":"a","operation":{"type":"write","value":1}}'
const ok = '{"type":"ok","time":2,"client":"a","result":null}'

/** Returns the error message for a file with these lines, or `no error`. */
function messageOf(...lines: string[]): string {
  try {
    parseHistories(lines.join('\n'))
  } catch (error) {
    expect(error).toBeInstanceOf(MalformedHistory)
    return error instanceof Error ? error.message : ''
  }
  return 'no error'
}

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
    const message = messageOf(header.replace('"version":1', '"version":2'))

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

  test('with numbers that would be rounded are rejected with the line and the number', () => {
    // A number counts as exact if its 64-bit float, printed with as many digits, gives the same number again. The first
    // one here is 2 ** 53 + 1, which would be read as 2 ** 53.
    const inexact = [
      '9007199254740993',
      '1797612183074123457',
      '-9007199254740993',
      '0.12345678901234567891',
      '1e400',
      '1e-400',
    ]

    for (const number of inexact) {
      const expected = `line 2: the number ${number} cannot be represented exactly`
      expect(messageOf(header, invoke.replace('"value":1', `"value":${number}`))).toContain(expected)
      expect(messageOf(header, invoke.replace('"time":1', `"time":${number}`))).toContain(expected)
      const cases = `[{"name":"n","model":"register","initial":null,"operations":[\n{"client":1,"call":1,"return":2,"op":"put","value":${number}}]}]`
      expect(messageOf(cases)).toContain(expected)
    }
  })

  test('may have numbers that lose no precision, however they are written, and any number in a string', () => {
    const exact = [
      '9007199254740992',
      '0.1',
      '1.10',
      // This is how the float 0.1 is printed with 17 digits.
      '0.10000000000000001',
      '12.000000000000000000',
      '1e3',
      '0e0',
      '-0.0',
      '1E+2',
      '0.30000000000000004',
      // This is above 2 ** 53, but happens to be a float.
      '1797612183074123520',
      '"9007199254740993"',
    ]

    for (const number of exact)
      expect(messageOf(header, invoke.replace('"value":1', `"value":${number}`))).toBe('no error')
  })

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
    expect(messageOf(...lines)).toMatch(expected)
  })

  test('for a custom model are parsed unchanged, but modelOf rejects them', () => {
    const history = parseHistory([header.replace('register', 'bank'), invoke.replace('write', 'transfer')].join('\n'))
    expect(history.events).toHaveLength(1)

    expect(() => modelOf(history)).toThrow("the model 'bank' is unknown: expected register, cas-register")
    expect(() => modelOf({ ...history, model: 'constructor' })).toThrow("the model 'constructor' is unknown")
  })

  test('can be checked against another model that has the same operations', () => {
    const history = parseHistory([header, invoke, ok].join('\n'))

    expect(modelOf(history, 'cas-register').name).toBe('cas-register')
    expect(() => modelOf(history, 'queue')).toThrow(/^event 1: expected an operation of 'queue'/)
    expect(() => modelOf({ ...history, initial: {} })).toThrow(/initial state of 'register'/)
  })
})

describe('other formats are detected by their content, and errors name the line', () => {
  test.each([
    { file: '', expected: /^expected a history: .* found nothing/ },
    { file: 'hello', expected: /^line 1: expected a history: our own JSON lines/ },
    { file: '[1]', expected: /^case 1: expected \{name: text, model/ },
    { file: '[{"name":', expected: /^line 1: expected a list of cases/ },
    { file: '{:process 0, :type :invoke, :f :pop, :key "0", :value nil}', expected: /^line 1: expected \{:process N/ },
    { file: '{:process 0, :type :invoke, :f :get, :key "0" "x"}', expected: /^line 1: expected \{:process N/ },
    { file: 'INFO  jepsen.util - 0\t:invoke\t:read\tnil\nhello', expected: /^line 2: expected INFO {2}jepsen.util/ },
    { file: 'INFO  jepsen.util - 0\t:invoke\t:cas\t[1]', expected: /^line 1: expected INFO {2}jepsen.util/ },
    {
      file: 'INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:ok\t:write\t1',
      expected: /^line 2: expected a response to the :read call in line 1/,
    },
  ])('$file', ({ file, expected }) => {
    expect(messageOf(file)).toMatch(expected)
  })

  test('a number that would be rounded is rejected', () => {
    const jepsen = 'INFO  jepsen.util - 0\t:invoke\t:write\t9007199254740993'
    const porcupine = '{:process 9007199254740993, :type :invoke, :f :get, :key "0", :value nil}'

    expect(messageOf(jepsen)).toContain('line 1: the number 9007199254740993')
    expect(messageOf(porcupine)).toContain('line 1: the')
  })

  test('quoted input is truncated, and its control characters are escaped', () => {
    // Terminal escape sequences, a change of text direction, and a long run of binary junk. The replacement character
    // is printable, so it needs no escape.
    const replacementCharacter = '\uFFFD'
    const junk = `\u0000${replacementCharacter}`.repeat(100)
    const message = messageOf(`\u001B[2J\u009B2J\u202E${junk}`)

    expect(message).toContain(String.raw`found \u001b[2J\u009b2J\u202e\u0000` + replacementCharacter)
    expect(message).not.toMatch(/[\p{Cc}\u202E]/u)
    expect(message.length).toBeLessThan(800)

    // A client's name is escaped too, when a message mentions it.
    expect(messageOf(header, ok.replace('"a"', String.raw`"\u001b"`))).toContain(String.raw`a call by \u001b`)
  })

  test('nemesis lines are skipped, and a failed read counts as rejected', () => {
    // The nemesis is Jepsen's process that injects faults.
    const lines = [':nemesis\t:info\t:start\tnil', '0\t:invoke\t:read\tnil', '0\t:fail\t:read\t:timed-out']
    const { events } = parseHistory(lines.map((line) => `INFO  jepsen.util - ${line}`).join('\n'))

    expect(events.map(({ type }) => type)).toEqual(['invoke', 'rejected'])
  })
})

// Builders for small files in each format: Porcupine's EDN, a Jepsen log, a list of cases, and Synod's JSON lines.
const edn = (...events: string[]): string => events.map((event) => `{:process 0, ${event}}`).join('\n')
const ednPut = ':type :invoke, :f :put, :key "a", :value "x"'
const jepsenLog = (...events: string[]): string => events.map((event) => `INFO  jepsen.util - 0 ${event}`).join('\n')
/** A list with one case of one operation. `operation` adds fields to that operation, and `more` to the case. */
const caseOf = (operation: string, more = ''): string =>
  `[{"name":"n","model":"register"${more},"operations":[{"client":0,"call":1,${operation}}]}]`
/** A history of the `store` model with one call, whose operation and result are given as JSON. */
const storeCall = (operation: string, result: string): string =>
  [
    header.replace('register', 'store'),
    invoke.replace('{"type":"write","value":1}', operation),
    ok.replace('null', result),
  ].join('\n')

test.each([
  [header.replace('}', ',"inital":5}'), 'line 1: unknown field "inital"'],
  [`${header}\n${invoke.replace('"time"', '"id":3,"time"')}`, 'line 2: unknown field "id"'],
  [storeCall('{"type":"get","key":"a","serialisable":true}', 'null'), 'line 2: unknown field "serialisable"'],
  [
    storeCall('{"type":"get","key":"a"}', '{"type":"get","revision":1,"kvs":[],"cont":1}'),
    'line 3: unknown field "cont"',
  ],
  [caseOf('"return":2,"op":"put","value":1', ',"inital":5'), 'case 1: unknown field "inital"'],
  [caseOf('"return":2,"op":"get","reslt":1'), 'case 1: unknown field "reslt"'],
  [edn(':type :invoke, :f :get, :key "a", :vaule nil'), 'line 1: unknown field :vaule'],
  [`${header}\n${invoke.replace('"value":1', '"value":1,"value":2')}`, 'line 2: the field "value" appears twice'],
  [edn(`${ednPut}, :key "b"`), 'line 1: the field :key appears twice'],
])('an unknown or repeated field is refused: %s', (file, expected) => {
  expect(messageOf(file)).toContain(expected)
})

test.each([
  // A write returns a number, and a put returns the result of a get.
  [header, invoke, ok.replace('null', '5')].join('\n'),
  storeCall('{"type":"put","key":"a","value":"1"}', '{"type":"get","revision":1,"kvs":[]}'),
  // The response has another operation, key or value than the call.
  edn(ednPut, ':type :ok, :f :append, :key "a", :value "x"'),
  edn(ednPut, ':type :ok, :f :put, :key "b", :value "x"'),
  edn(ednPut, ':type :ok, :f :put, :key "a", :value "y"'),
  // A second call comes in place of the response.
  edn(ednPut, ednPut),
  // The response has other arguments than the call.
  jepsenLog(':invoke :write 1', ':ok :write 2'),
  jepsenLog(':invoke :cas [1 2]', ':fail :cas [2 3]'),
  jepsenLog(':invoke :write 1', ':info :write 2'),
])('a response to another call is refused: %s', (file) => {
  expect(messageOf(file)).toMatch(/^line \d: expected a response to the (:\w+ )?call in line \d/)
})

test.each([
  ['[]', 'no history found'],
  [caseOf('"return":0,"op":"put","value":1'), 'case 1, operation 1: it returns at 0, before its call at 1'],
  [caseOf('"return":2,"op":"get"'), 'case 1, operation 1: get has no result'],
  [edn(`${ednPut}, :time 5`, ':type :ok, :f :put, :key "a", :time 4'), 'line 2: expected lines in the order of'],
  [edn(ednPut.replace('"x"', String.raw`"\q"`)), 'line 1: expected an escape'],
  [edn(ednPut.replace(':put', '":put"')), 'line 1: expected {:process N'],
])('%s is refused', (file, expected) => {
  expect(messageOf(file)).toContain(expected)
})

test('a model refuses a result of another operation', () => {
  expect(() => modelOf(parseHistory(caseOf('"return":2,"op":"put","value":1,"result":1')))).toThrow(
    'event 2: expected the result of the call by client 0, null, found 1',
  )
})

test('a model refuses observations that it cannot check', () => {
  const observed = '{"type":"observed","time":1,"revision":2,"changes":[]}'

  expect(() => modelOf(parseHistory(`${header}\n${observed}`))).toThrow('cannot check events of the type "observed"')
})

test('EDN may have tabs and escapes in strings, and needs no commas', () => {
  const { events } = parseHistory('{ :process 0 :type :invoke :f :put :key "a\tb" :value "\\t\\"\\u00e9" :index 0 }')

  expect(events).toMatchObject([{ operation: { key: 'a\tb', value: '\t"é' } }])
})

test('a compare-and-set that failed with an error says nothing about the register', () => {
  const { events } = parseHistory(jepsenLog(':invoke :cas [1 2]', ':fail :cas :connection-refused'))

  expect(events.map(({ type }) => type)).toEqual(['invoke', 'rejected'])
})

test('the nondeterministic register starts in its initial state, and gives up on too many subsets', () => {
  const outcomeOf = (operation: string): string => {
    const file = caseOf(`"return":2,${operation}`, ',"initial":[7]').replace('register', 'nondeterministic-register')
    const history = parseHistory(file)
    return check(history, modelOf(history)).outcome
  }

  expect(outcomeOf('"op":"get-all","result":[7]')).toBe('linearizable')
  // `put-any` stores some subset of its values, and the checker has to consider each one.
  // Thirty values have about a billion subsets.
  expect(outcomeOf(`"op":"put-any","value":[${Array.from({ length: 30 }, (_, i) => i).join()}]`)).toBe('unknown')
})

test('deep nesting is rejected before any code recurses into it', () => {
  const text = `${'['.repeat(20_000)}${']'.repeat(20_000)}`
  expect(() => parseHistories(text)).toThrow('line 1: values are nested more than 1000 levels deep')
})

import fc from 'fast-check'
import type protobuf from 'protobufjs'
import { describe, expect, test } from 'vitest'
import { ProtoWriter } from 'synod/internal/wire'
import { messageType } from '../../test/fixtures/reference.ts'
import { gatewayRoutes } from '../etcd/rpcs.ts'
import { message } from '../proto/interface.ts'
import type { Message } from '../proto/interface.ts'
import { JsonError, JsonReader } from './json-text.ts'
import { writeJson } from './json-to-proto.ts'
import { readAsJson } from './proto-to-json.ts'

// Goal: JSON and protobuf are converted as etcd's gateway converts them. Method: every field of every message is
// compared with a second implementation, and common mistakes are tried.

/** Converts JSON to protobuf with the code under test. */
function bytesOf(type: Message, source: string): Uint8Array {
  const out = new ProtoWriter().reset()
  writeJson(out, type, new JsonReader(source))
  return out.finish().slice()
}

/** The error message for this JSON, with ordinary spaces, or 'accepted'. */
function refusal(type: string, source: string): string {
  try {
    bytesOf(message(type), source)
  } catch (error) {
    if (error instanceof JsonError) return error.message.replaceAll('\u00a0', ' ')
    throw error
  }
  return 'accepted'
}

const responses = new Set([...gatewayRoutes.values()].map(({ response }) => response))
const everyMessage = [...new Set([...gatewayRoutes.values()].flatMap(({ request, response }) => [request, response]))]

/** A random message as JSON, with a value for every field, at most one field of each oneof, and bounded nesting. */
function sample(type: protobuf.Type, random: () => number, depth = 0): Record<string, unknown> {
  // A field of a oneof is a candidate only by chance. Of several candidates in one oneof, the first is used.
  const isCandidate = ({ partOf, name }: protobuf.Field): boolean =>
    partOf === null || partOf.oneof[Math.floor(random() * partOf.oneof.length)] === name

  const json: Record<string, unknown> = {}
  const chosenOneofs = new Set<protobuf.OneOf>()
  for (const field of type.fieldsArray.filter(isCandidate)) {
    field.resolve()
    if (field.partOf !== null) {
      if (chosenOneofs.has(field.partOf)) continue
      chosenOneofs.add(field.partOf)
    }

    const isMessage = field.resolvedType !== null && 'fields' in field.resolvedType
    if (isMessage && depth > 3) continue

    const next = (): unknown => sampleValue(field, random, depth)
    json[field.name] = field.repeated ? [next(), next()] : next()
  }
  return json
}

function sampleValue(field: protobuf.Field, random: () => number, depth: number): unknown {
  const { resolvedType, type } = field
  if (resolvedType !== null && 'fields' in resolvedType) return sample(resolvedType, random, depth + 1)
  if (resolvedType !== null) return Object.keys(resolvedType.values).at(Math.floor(random() * 2))

  switch (type) {
    case 'bool':
      return random() < 0.7
    case 'string':
      return ['', 'x', 'ü€𝄞"\\\n'].at(Math.floor(random() * 3))
    case 'bytes':
      return Buffer.from([250, 255, Math.floor(random() * 256)].slice(0, Math.floor(random() * 4))).toString('base64')
    case 'uint32':
      return [0, 1, 2 ** 32 - 1].at(Math.floor(random() * 3))
    case 'uint64':
      return ['0', '7', '18446744073709551615'].at(Math.floor(random() * 3))
    default:
      return ['0', '-1', '9223372036854775807', '-9223372036854775808'].at(Math.floor(random() * 4))
  }
}

/** Decodes with protobufjs, the reference implementation. Includes every field, even those with default values. */
function referenceDecode(type: protobuf.Type, bytes: Uint8Array): unknown {
  return type.toObject(type.decode(bytes), { longs: String, enums: String, bytes: String, defaults: true })
}

function referenceEncode(type: protobuf.Type, json: unknown): Uint8Array {
  return type.encode(type.fromObject(Object(json))).finish()
}

/** protobufjs knows fields only by their lowerCamelCase names. */
function toCamelCase(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(toCamelCase)
  if (typeof json !== 'object' || json === null) return json

  return Object.fromEntries(
    Object.entries(json).map(([name, inner]) => [
      name.replaceAll(/_(\w)/g, (_, letter: string) => letter.toUpperCase()),
      toCamelCase(inner),
    ]),
  )
}

describe('every message of the gateway', () => {
  for (const type of everyMessage) {
    test(`${type.name}: both conversions agree with the reference implementation`, () => {
      const referenceType = messageType(type.name)
      fc.assert(
        fc.property(fc.infiniteStream(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true })), (numbers) => {
          const given = sample(referenceType, () => numbers.next().value ?? 0)

          const bytes = bytesOf(type, JSON.stringify(given))
          expect(referenceDecode(referenceType, bytes)).toEqual(
            referenceDecode(referenceType, referenceEncode(referenceType, given)),
          )

          if (!responses.has(type)) return
          const json = toCamelCase(readAsJson(type, bytes))
          const roundTripped = referenceEncode(referenceType, json)
          expect(referenceDecode(referenceType, roundTripped)).toEqual(referenceDecode(referenceType, bytes))
        }),
        { numRuns: 20 },
      )
    })
  }
})

describe('accepted input', () => {
  const put = message('PutRequest')
  const range = message('RangeRequest')
  /** Checks that all the JSON texts are converted to the same bytes. */
  const expectSame = (type: Message, ...sources: readonly string[]): void => {
    const [first, ...others] = sources.map((source) => Buffer.from(bytesOf(type, source)).toString('hex'))
    for (const other of others) expect(other).toBe(first)
  }

  test('a field has two names', () => {
    expectSame(range, '{"range_end":"eg=="}', '{"rangeEnd":"eg=="}')
  })

  test('a number may be a string, and may have a decimal point or an exponent', () => {
    expectSame(range, '{"limit":"120"}', '{"limit":120}', '{"limit":120.0}', '{"limit":1.2e2}', ' {\n"limit" :\t120 } ')
  })

  test('a number keeps all 64 bits', () => {
    expectSame(put, '{"lease":"9223372036854775807"}', '{"lease":9223372036854775807}')
  })

  test('an enum value may be a name or a number', () => {
    expectSame(range, '{"sort_order":"DESCEND"}', '{"sort_order":2}')
  })

  test('bytes may use either base64 alphabet, with or without padding', () => {
    expectSame(put, '{"key":"+/8="}', '{"key":"-_8="}', '{"key":"-_8"}', '{"key":"+/8"}')
  })

  test('base64 may have line breaks, as the `base64` command writes them', () => {
    expectSame(put, '{"key":"+/8="}', '{"key":"+/\\n8=\\n"}', '{"key":"+/8=\\r\\n"}')
  })

  test('text after the message is ignored', () => {
    expectSame(put, '{"key":"eg=="}', '{"key":"eg=="}\n{"key":"YQ=="}', '{"key":"eg=="} and so on')
  })

  test('null and unknown fields count as absent', () => {
    expectSame(put, '{"key":"eg=="}', '{"key":"eg==","value":null,"nosuch":{"a":[1,{"b":null}]}}')
  })

  test('an unknown enum name is ignored', () => {
    expectSame(range, '{}', '{"sort_order":"SIDEWAYS"}', '')
  })

  test('an empty value in a comparison is a value', () => {
    const bytes = bytesOf(message('Compare'), '{"value":""}')
    // Field 7, with a length of 0.
    expect(Buffer.from(bytes).toString('hex')).toBe('3a00')
  })
})

describe('rejected input and its error messages', () => {
  const cases: [source: string, expectedError: string][] = [
    ['{', 'unexpected EOF'],
    ['{"key":"eg=="', 'unexpected EOF'],
    ['{"key', 'unexpected EOF'],
    ['{"key" "eg=="}', "invalid character '\"' after object key"],
    ['{"key":tru}', "invalid character '}' in literal true (expecting 'e')"],
    ['{key:1}', "invalid character 'k' looking for beginning of object key string"],
    ['[1 2]', "invalid character '2' after array element"],
    ['{"key":01}', "invalid character '1' after object key:value pair"],
    ['𝄞', "invalid character '𝄞' looking for beginning of value"],
    ['[]', 'proto: syntax error (line 1:1): unexpected token ['],
    ['7', 'proto: syntax error (line 1:1): unexpected token 7'],
    ['{"key":1}', 'proto: (line 1:8): invalid value for bytes field key: 1'],
    ['{"key":"a"}', 'proto: (line 1:8): invalid value for bytes field key: "a"'],
    ['{"key":"eg="}', 'proto: (line 1:8): invalid value for bytes field key: "eg="'],
    ['{\n  "range_end": "é"}', 'proto: (line 2:16): invalid value for bytes field rangeEnd: "é"'],
    ['{"limit":1.5}', 'proto: (line 1:10): invalid value for int64 field limit: 1.5'],
    ['{"limit":" 1"}', 'proto: (line 1:10): invalid value for int64 field limit: " 1"'],
    ['{"limit":9223372036854775808}', 'proto: (line 1:10): invalid value for int64 field limit: 9223372036854775808'],
    ['{"limit":true}', 'proto: (line 1:10): invalid value for int64 field limit: true'],
    ['{"sort_order":2147483648}', 'proto: (line 1:15): invalid value for enum field sortOrder: 2147483648'],
    ['{"keys_only":1}', 'proto: (line 1:14): invalid value for bool field keysOnly: 1'],
    ['{"key":"eg==","key":null}', 'proto: (line 1:15): duplicate field "key"'],
  ]

  for (const [source, expectedError] of cases) {
    test(source, () => expect(refusal('RangeRequest', source)).toBe(expectedError))
  }

  test('two fields of one oneof', () =>
    expect(refusal('Compare', '{"version":1,"lease":2}')).toBe(
      'proto: (line 1:14): error parsing "lease", oneof etcdserverpb.Compare.target_union is already set',
    ))

  test('a repeated field that is not a list', () =>
    expect(refusal('TxnRequest', '{"compare":{}}')).toBe('proto: syntax error (line 1:12): unexpected token {'))

  test('errors truncate the input that they quote', () =>
    expect(refusal('RangeRequest', `{"key":"${'?'.repeat(1e6)}"}`).length).toBeLessThan(200))

  test('a number is read exactly or rejected', () => {
    const limit = (text: string): string => {
      try {
        return Buffer.from(bytesOf(message('RangeRequest'), `{"limit":${text}}`)).toString('hex')
      } catch (error) {
        if (error instanceof JsonError) return 'refused'
        throw error
      }
    }

    const largest = limit('"9223372036854775807"')
    for (const text of [
      '9223372036854775807',
      '"9223372036854775807.0"',
      '922337203685477580.7e1',
      '92233720368547758070e-1',
    ])
      expect(limit(text), text).toBe(largest)

    for (const text of [
      '1.5',
      '9007199254740990.6',
      '4503599627370497.00000000001',
      '1e-1',
      '9223372036854775808',
      '1e400',
    ])
      expect(limit(text), text).toBe('refused')

    for (const text of ['0e400', '-0', '0.000', '0e-9']) expect(limit(text), text).toBe(limit('0'))
    expect(limit('-12e2')).toBe(limit('-1200'))
  })

  test('pitfall W1: a number with too many digits for 64 bits is refused without parsing', () => {
    // Parsing a million digits would take a second. The first number equals 1, so only its length can refuse it.
    for (const digits of [`1.${'0'.repeat(63)}`, '9'.repeat(1e6)]) {
      for (const limit of [digits, `"${digits}"`]) {
        expect(refusal('RangeRequest', `{"limit":${limit}}`)).toContain('invalid value for int64 field limit')
      }
    }
  })

  test('pitfall W2: excessive nesting is refused without a stack overflow', () => {
    for (const open of ['[', '{"a":', '{"success":[{"request_txn":']) {
      expect(refusal('TxnRequest', open.repeat(100_000))).toBe('proto: exceeded max recursion depth')
    }
  })
})

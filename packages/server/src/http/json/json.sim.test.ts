import fc from 'fast-check'
import type protobuf from 'protobufjs'
import { describe, expect, test } from 'vitest'
import { protobufOf } from '../../../test/fixtures/http/json-conversion.ts'
import { messageType } from '../../../test/fixtures/reference.ts'
import { gatewayRoutes } from '../../etcd/rpcs.ts'
import { readAsJson } from './proto-to-json.ts'

// The gateway converts between JSON and protobuf correctly. Random values of every message are converted, and the
// results are compared with those of protobufjs, a second implementation.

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

  const randomBelow = (bound: number): number => Math.floor(random() * bound)
  const oneOf = (choices: readonly unknown[]): unknown => choices[randomBelow(choices.length)]

  const isEnum = resolvedType !== null
  if (isEnum) return Object.keys(resolvedType.values).at(randomBelow(2))

  switch (type) {
    case 'bool':
      return random() < 0.7
    case 'string':
      return oneOf(['', 'x', 'ü€𝄞"\\\n'])
    case 'bytes': {
      // The first two bytes produce "+" and "/" in base64. Lengths of 0 to 3 cover every kind of padding.
      const bytes = [250, 255, randomBelow(256)]
      return Buffer.from(bytes.slice(0, randomBelow(4))).toString('base64')
    }
    case 'uint32':
      return oneOf([0, 1, 2 ** 32 - 1])
    case 'uint64':
      return oneOf(['0', '7', '18446744073709551615'])
    default:
      return oneOf(['0', '-1', '9223372036854775807', '-9223372036854775808'])
  }
}

/** Decodes with protobufjs, the reference implementation. Includes every field, even those with default values. */
function referenceDecode(type: protobuf.Type, bytes: Uint8Array): unknown {
  return type.toObject(type.decode(bytes), { longs: String, enums: String, bytes: String, defaults: true })
}

function referenceEncode(type: protobuf.Type, json: unknown): Uint8Array {
  return type.encode(type.fromObject(json as Record<string, unknown>)).finish()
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
      const randomFractions = fc.infiniteStream(fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }))
      fc.assert(
        fc.property(randomFractions, (numbers) => {
          const given = sample(referenceType, () => numbers.next().value ?? 0)

          // From JSON to protobuf.
          const bytes = protobufOf(type, JSON.stringify(given))
          expect(referenceDecode(referenceType, bytes)).toEqual(
            referenceDecode(referenceType, referenceEncode(referenceType, given)),
          )

          // Back to JSON, which the gateway needs only for responses.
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

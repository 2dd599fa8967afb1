import * as v from 'valibot'
import { integer, isObject, list, number, object, type Fields, type Shape } from './json-shape.ts'

// Validates the protocol settings in a scenario file or a replay file. A validator is called a shape.

const nonNegative = number(0, Number.MAX_SAFE_INTEGER, 'a number that is not negative')

/** These settings may be 0, although the rule at the end of `shapeFromSample` would demand a positive number. */
const mayBeZero = new Set(['keepEntries', 'faults', 'maturity', 'reward', 'boost'])

/** The settings whose valid values cannot be inferred from a sample. */
const boundedSettings: Fields = {
  balances: v.record(v.string(), nonNegative, 'an object'),
  stakes: v.record(v.string(), nonNegative, 'an object'),
  // Simulated disks are in memory, and each node allocates a whole journal segment when it starts.
  segmentBytes: integer(1, 16 * 1024 * 1024),
  // A negative factor steps a clock back.
  stepFactors: list(number(-1000, 1000)),
  leaderPriorities: v.record(v.string(), integer(0, 1000), 'an object'),
}

/**
 * Builds a validator for a protocol's settings from a sample of them. A valid value has the same structure and types as
 * the sample, but any field may be missing. For example, the sample `{ timeout: 150 }` accepts `{ timeout: 9 }`, and
 * also `{}`. The function calls itself for each field, and passes the field's name as `setting`.
 */
export function shapeFromSample(sample: unknown, setting = ''): Shape {
  if (Array.isArray(sample) && sample.length > 0) return list(shapeFromSample(sample[0]))

  if (isObject(sample)) {
    const fields = Object.entries(sample).map(([name, field]) => {
      const shape = boundedSettings[name] ?? shapeFromSample(field, name)
      return [name, v.optional(shape)] as const
    })
    return object(Object.fromEntries(fields))
  }

  if (typeof sample !== 'number') return v.custom((value) => typeof value === typeof sample, `a ${typeof sample}`)
  if (sample === 0 || mayBeZero.has(setting)) return nonNegative

  // A setting with a positive sample must stay positive: with 0, nothing would happen, or everything at once.
  return number(Number.MIN_VALUE, Number.MAX_SAFE_INTEGER, 'a number above 0')
}

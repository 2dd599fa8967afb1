import { aBoolean, aFunction, anArray, anIntegerFrom, anObject, aPositiveNumber, aString } from '../../core/index.ts'
import { checkOptions, checkValue, oneOf, type Rules } from '../../core/index.ts'
import type { Protocol } from '../../core/index.ts'
import type { ByzantineFaults } from './byzantine.ts'
import { faultTypes } from '../plan/draw-faults.ts'
import type { AnyDescription, ProtocolDescription } from './protocol-description.ts'
import type { Requests } from './requests.ts'

// Validates the argument of `describeProtocol`, so that a mistake in it does not look like a bug in the protocol.

/** The kind of value that each field of a description accepts. */
const rules: Rules<AnyDescription> = {
  name: aString,
  make: aFunction,
  codec: anObject,
  sizes: {
    expected: 'an array of cluster sizes, such as [3, 5]',
    accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(anIntegerFrom(1).accepts),
  },
  pace: aPositiveNumber,
  inputs: anObject,
  requests: { ...anObject, expected: 'an object such as { model: keyValue(), operation: (stream) => … }' },
  decidesOnce: aBoolean,
  settings: aFunction,
  invariants: anArray,
  situations: anArray,
  quorum: {
    expected: 'a function such as (nodes) => nodes - 1, or "all that work"',
    accepts: (value) => typeof value === 'function' || value === 'all that work',
  },
  byzantine: { ...anObject, expected: 'an object such as { tolerates: (nodes) => Math.floor((nodes - 1) / 3) }' },
  liars: aFunction,
  settled: aFunction,
  recovers: aBoolean,
  faults: anArray,
}

const requestRules: Rules<Requests> = {
  model: {
    expected: 'a model with `step`, `encode` and `describe`, such as keyValue() from synod/history',
    accepts: (value) =>
      typeof value === 'object' && value !== null && ['step', 'encode', 'describe'].every((name) => name in value),
  },
  operation: aFunction,
}

const byzantineRules: Rules<ByzantineFaults<unknown>> = { tolerates: aFunction, forge: aFunction }

/** Throws an error that names the first invalid field. The compiler does not check callers in JavaScript. */
export function checkDescription<P extends Protocol<unknown, Message, Durable>, Message, Durable>(
  description: ProtocolDescription<P, Message, Durable>,
): void {
  checkOptions('describeProtocol', description, rules, { properties: 'use `invariants`' })

  const { faults = [], invariants = [], situations = [], inputs = {}, requests, byzantine } = description
  // The required fields are checked even if they are absent.
  for (const name of ['name', 'make'] as const)
    checkValue(`describeProtocol: \`${name}\``, description[name], rules[name])

  for (const fault of faults) checkValue('describeProtocol: each of `faults`', fault, oneOf(...faultTypes))
  for (const [method, draw] of Object.entries(inputs))
    checkValue(`describeProtocol: \`inputs.${method}\``, draw, aFunction)

  if (requests !== undefined) checkRequests(requests, inputs)

  if (invariants.some((invariant) => Array.isArray(invariant)))
    throw new TypeError('describeProtocol: `invariants` contains an array: spread it, as in [...raftInvariants(view)]')

  if (byzantine !== undefined) {
    checkOptions('`byzantine`', byzantine, byzantineRules)
    checkValue('`byzantine`: `tolerates`', byzantine.tolerates, aFunction)
  }

  for (const { name, watch } of [...invariants, ...situations]) {
    if (typeof watch !== 'function')
      throw new TypeError(`"${name}" needs the function \`watch\`, as in \`watch: () => (node, nodes) => …\``)
  }
}

function checkRequests(requests: Requests, inputs: object): void {
  checkOptions('`requests`', requests, requestRules)
  for (const name of ['model', 'operation'] as const)
    checkValue(`describeProtocol: \`requests.${name}\``, requests[name], requestRules[name])

  if ('request' in inputs)
    throw new TypeError('describeProtocol: remove `inputs.request`, because `requests` calls that method')
}

// Validates the options of `new ActorSpace`. A mistake there could otherwise make the model checker verify something
// other than what the user meant, and still report success.

import { aBoolean, aFunction, anArray, anIntegerFrom, anObject, aString, oneOf } from '../../core/index.ts'
import { checkOptions, checkValue } from '../../core/index.ts'
import type { Advice, Rule, Rules } from '../../core/index.ts'
import { checkProperties } from '../check-properties.ts'
import type { Bounds, EnvironmentOf, Participant, System } from './system.ts'

/** For each kind of property, the functions of which it must have one. */
const propertyFunctions = { always: ['broken', 'brokenHistory'], sometimes: ['seen', 'sent'], eventually: ['holds'] }

const aCount = anIntegerFrom(0)
/** A count, or `Infinity`. A `Rule` consists of a test (`accepts`) and a text for the error message (`expected`). */
const aLimit: Rule = { ...aCount, accepts: (value) => value === Infinity || aCount.accepts(value) }

const systemRules: Rules<System<Participant, never>> = {
  nodes: anArray,
  make: aFunction,
  abilities: anArray,
  bootstrap: aFunction,
  network: oneOf('set', 'multiset', 'duplicating', 'ordered'),
  recovers: aBoolean,
  byzantine: anObject,
  sync: oneOf('event', 'at once'),
  history: anObject,
  properties: anArray,
  steps: anArray,
  bounds: anObject,
  before: anArray,
  dead: aFunction,
  prove: aBoolean,
  symmetric: aBoolean,
  everyDelivery: aBoolean,
  sets: anArray,
  deliveryOrder: aFunction,
}

const boundRules: Rules<Bounds<Participant>> = {
  crashes: aLimit,
  losses: { expected: `${aLimit.expected}, or "any"`, accepts: (value) => value === 'any' || aLimit.accepts(value) },
  duplicates: aLimit,
  damage: anObject,
  excluded: anArray,
  inputs: anArray,
  timeouts: { ...anObject, expected: 'an object with a limit for each timer name, such as { retry: 2 }' },
  otherTimeouts: aCount,
  fires: aFunction,
  firesText: aString,
  within: aFunction,
  withinText: aString,
}

// The error messages' hints for options that `ActorSpace` does not have, but that users are likely to pass.
const forSearch = 'pass it to `search`'
const advice: Advice = { invariants: 'use `properties`', maxStates: forSearch, order: forSearch, stop: forSearch }

/** Whether the system has a liveness property, which is one of the kind `eventually`. */
export function hasLiveness({ properties = [] }: { readonly properties?: readonly { kind: string }[] }): boolean {
  return properties.some(({ kind }) => kind === 'eventually')
}

/**
 * Returns how many messages a search may lose. A liveness check assumes that every message in flight arrives, so without
 * a loss it would pass a protocol that never resends.
 */
export function lossesOf<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
): number | 'any' {
  return system.bounds?.losses ?? (hasLiveness(system) ? 1 : 0)
}

/**
 * Validates the options of `new ActorSpace`. Throws for an option, or a combination of options, that would give wrong
 * results.
 */
export function checkSystem<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
): void {
  const { bounds = {} } = system

  // An option at the wrong level gets more specific advice than other unknown options.
  checkValue('ActorSpace: `bounds`', bounds, anObject)
  rejectMisplaced('ActorSpace', system, { object: bounds, rules: boundRules, remedy: 'move it into `bounds`' })
  rejectMisplaced('`bounds`', bounds, { object: system, rules: systemRules, remedy: 'move it out of `bounds`' })

  checkOptions('ActorSpace', system, systemRules, advice)
  // That check skips missing options, but these three are required.
  for (const name of ['nodes', 'make', 'network'] as const)
    checkValue(`ActorSpace: \`${name}\``, system[name], systemRules[name])

  checkBounds(bounds)
  checkProperties(system.properties ?? [], propertyFunctions)
  checkCombinations(system)
  if (hasLiveness(system)) checkLivenessOptions(system)
}

/**
 * Rejects options that contradict each other. In particular, `symmetric` treats all nodes as interchangeable, so it
 * cannot be combined with an option that singles out a node by name.
 */
function checkCombinations<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
): void {
  const { nodes, symmetric = false, bounds = {}, byzantine = {} } = system
  for (const id of Object.keys(byzantine)) {
    if (nodes.includes(id)) throw new RangeError(`${id} is Byzantine and runs no protocol: remove it from \`nodes\``)
    if (symmetric) throw new RangeError('`symmetric` cannot be combined with `byzantine`')
  }

  if (bounds.damage !== undefined && !nodes.includes(bounds.damage.node))
    throw new RangeError(`\`bounds.damage\`: ${bounds.damage.node} is not one of the nodes`)

  for (const bound of ['damage', 'excluded'] as const)
    if (symmetric && bounds[bound] !== undefined)
      throw new RangeError(`\`symmetric\` cannot be combined with \`bounds.${bound}\``)
}

/** Rejects the options with which an `eventually` property cannot be checked. */
function checkLivenessOptions<P extends Participant, Env extends EnvironmentOf<P>, History>(
  system: System<P, Env, History>,
): void {
  const { network, symmetric = false, bounds = {} } = system
  if (bounds.excluded !== undefined)
    throw new RangeError('`bounds.excluded` cannot be combined with an `eventually` property, which needs fair runs')
  if (symmetric) throw new RangeError('`symmetric` cannot be combined with an `eventually` property')
  if (bounds.losses === 'any')
    throw new RangeError('an `eventually` property cannot hold if every message may be lost: set `losses` to a number')
  if (network === 'duplicating')
    throw new RangeError(
      'an `eventually` property cannot be checked on a duplicating network, which would resend every message forever: use `bounds.duplicates`',
    )
}

function checkBounds<P extends Participant>(bounds: Bounds<P>): void {
  checkOptions('`bounds`', bounds, boundRules)
  for (const [timer, times] of Object.entries(bounds.timeouts ?? {}))
    checkValue(`\`bounds\`: \`timeouts.${timer}\``, times, aLimit)
}

/** The options have two levels: the system, and its `bounds`. This describes the level that is not being checked. */
interface OtherLevel {
  readonly object: object
  /** The options that are valid at this level, by name. */
  readonly rules: Readonly<Record<string, Rule>>
  /** Tells the user how to move an option to this level. */
  readonly remedy: string
}

/**
 * Throws `TypeError` for an option at the wrong level, such as `crashes` outside of `bounds`. An entry of `options` is
 * misplaced if it would be valid at the other level, and is missing there.
 */
function rejectMisplaced(where: string, options: object, { object, rules, remedy }: OtherLevel): void {
  for (const [name, value] of Object.entries(options)) {
    const isValidThere = Object.hasOwn(rules, name) && rules[name]?.accepts(value) === true
    if (isValidThere && Reflect.get(object, name) === undefined)
      throw new TypeError(`${where} has no option \`${name}\`: ${remedy}`)
  }
}

import type { Fault, Plan, SwarmOptions } from 'synod/internal/simulator'
import * as v from 'valibot'
import { faultsOn, faultTypes } from './fault-shapes.ts'
import { integer, isObject, list, mismatch, number, object, oneOf, parse, readJson } from './json-shape.ts'
import { shapeFromSample } from './settings-shape.ts'
import { dayMs } from './plan-shape.ts'
import type { Protocol } from '../protocols.ts'

/**
 * The file of `synod simulate --scenario`. A plan lists the nodes, faults and requests of one run, and is normally
 * drawn from the seed. A scenario fixes parts of every plan, and each seed generates the rest.
 */
export interface Scenario {
  /** The number of nodes. */
  readonly nodes?: number
  /** How long faults and clients are active, in milliseconds. */
  readonly duration?: number
  /** Operations per second, from all clients together. */
  readonly load?: number
  /** The types of random faults and other events to leave out. */
  readonly without?: NonNullable<SwarmOptions['without']>
  /** The exact faults to inject, in place of random ones. */
  readonly faults?: readonly Fault[]
  /** Protocol settings that override the random ones. */
  readonly settings?: unknown
}

/** Nodes are named by the letters a to z. */
const nodesMax = 26

/**
 * What `without` can leave out. Besides the types of faults, these are `errands` (admin operations), `bottlenecks`
 * (slow links and disks) and `strikes` (faults that are aimed at a moment, such as an election).
 */
const eventTypes = list(oneOf([...faultTypes, 'errands', 'bottlenecks', 'strikes']))
const scenarioShape = object({
  nodes: v.exactOptional(integer(1, nodesMax)),
  duration: v.exactOptional(number(1, dayMs)),
  load: v.exactOptional(number(0.001, 100_000)),
  // Either the string "all", or a list of types.
  without: v.exactOptional(v.lazy((value) => (value === 'all' ? v.literal(value) : eventTypes))),
  // These are checked later, because their shapes depend on the nodes and on the protocol.
  faults: v.exactOptional(v.unknown()),
  settings: v.exactOptional(v.unknown()),
})

/** Throws `UsageError`, with the path of the error. */
export function readScenario(file: string, protocol: Protocol): Scenario {
  return scenarioOf(file, readJson(file), protocol)
}

/** Validates the JSON of a scenario. Throws `UsageError`. */
export function scenarioOf(where: string, value: unknown, protocol: Protocol): Scenario {
  const { faults: uncheckedFaults, ...scenario } = parse(where, scenarioShape, value)
  const { nodes, duration = Infinity, without, settings } = scenario
  if (settings !== undefined) checkSettings(`${where}.settings`, settings, protocol, nodes)
  if (uncheckedFaults === undefined) return scenario

  if (without !== undefined)
    throw mismatch(where, 'either "without" or "faults" (explicit faults replace the random ones)', value)
  if (nodes === undefined)
    throw mismatch(
      where,
      '"nodes" together with "faults" (faults name nodes, so the number of nodes must be fixed)',
      value,
    )

  // The faults name nodes, and only a plan says what the nodes are called. Any seed and any duration will do for that.
  const anySeed = 1
  const nodeNames = protocol.draw(anySeed, { nodes, duration: 1 }).nodes
  const faults = parse(`${where}.faults`, faultsOn(nodeNames), uncheckedFaults)
  const lateIndex = faults.findIndex(({ at }) => at >= duration)
  if (lateIndex < 0) return { ...scenario, faults }

  throw mismatch(
    `${where}.faults[${lateIndex}]`,
    `a fault that begins before ${duration} ms, the end of the run`,
    faults[lateIndex],
  )
}

/** Throws `UsageError` if the protocol rejects these settings, so that the user finds out before any seed has run. */
function checkSettings(where: string, settings: unknown, protocol: Protocol, nodes: number | undefined): void {
  // A built-in protocol has sample settings, whose structure the given ones must have.
  if (protocol.settings !== undefined) parse(where, shapeFromSample(protocol.settings), settings)

  // Only the protocol itself can tell whether the values make sense, so start its nodes in a trial run. That run lasts
  // one millisecond, and has no faults and no operations. A `patience` of 0 turns off its check for progress.
  const fixed = nodes === undefined ? {} : { nodes }
  const plan = planOf(protocol, 1, { ...fixed, duration: 1, without: 'all', settings })

  const { violation } = protocol.run({ ...plan, operations: [], patience: 0 })
  if (violation !== undefined)
    throw mismatch(where, `settings that ${protocol.name} accepts (${violation.message})`, settings)
}

/** The plan of a seed in this scenario. */
export function planOf(protocol: Protocol, seed: number, scenario: Scenario): Plan {
  const { faults, settings } = scenario
  // Contests draw their own nodes and faults, so they would ignore a scenario.
  const fixed = { ...fixedOptions(scenario), withContests: Object.keys(scenario).length === 0 }
  let plan = protocol.draw(seed, fixed)

  if (faults !== undefined) {
    // Unless the scenario fixes the duration, the run must be long enough for all faults to end. If the seed has drawn
    // a shorter one, draw the plan again. A clock jump is the one fault without a duration (`for`), and counts as 1 ms.
    const end = Math.max(0, ...faults.map((fault) => fault.at + ('for' in fault ? fault.for : 1)))
    const isTooShort = scenario.duration === undefined && plan.duration < end
    if (isTooShort) plan = protocol.draw(seed, { ...fixed, duration: end })

    plan = { ...plan, faults: faults.toSorted((a, b) => a.at - b.at) }
  }

  return settings === undefined ? plan : { ...plan, settings: withOverrides(plan.settings, settings) }
}

/** The options that keep the plan's generator from choosing what the scenario has fixed. */
function fixedOptions({ nodes, duration, load, without, faults }: Scenario): SwarmOptions {
  const options: { -readonly [Name in keyof SwarmOptions]: SwarmOptions[Name] } = {}
  if (nodes !== undefined) options.nodes = nodes
  if (duration !== undefined) options.duration = duration
  if (load !== undefined) options.load = load

  // Explicit faults replace the random ones.
  if (faults !== undefined) options.without = 'all'
  else if (without !== undefined) options.without = without

  return options
}

/** Merges the scenario's settings into the random ones, field by field and at any depth. */
function withOverrides(drawn: unknown, fixed: unknown): unknown {
  if (!isObject(drawn) || !isObject(fixed)) return fixed

  const overrides = Object.entries(fixed).map(([name, value]) => [name, withOverrides(drawn[name], value)] as const)
  return { ...drawn, ...Object.fromEntries(overrides) }
}

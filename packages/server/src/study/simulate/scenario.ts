import type { Fault, Plan, SwarmOptions } from 'synod/internal/simulator'
import * as v from 'valibot'
import { faultsOn, faultTypes } from './fault-shapes.ts'
import { integer, isObject, like, list, mismatch, number, object, oneOf, parse, readJson } from './json-shape.ts'
import { dayMs } from './plan-shape.ts'
import type { Protocol } from './protocols.ts'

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

const nodesMax = 26
// `errands` are admin operations, `bottlenecks` are slow links and disks, and `strikes` are faults aimed at a moment.
const leftOut = list(oneOf([...faultTypes, 'errands', 'bottlenecks', 'strikes']))
const shape = object({
  nodes: v.exactOptional(integer(1, nodesMax)),
  duration: v.exactOptional(number(1, dayMs)),
  load: v.exactOptional(number(0.001, 100_000)),
  without: v.exactOptional(v.lazy((value) => (value === 'all' ? v.literal(value) : leftOut))),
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
  const { faults: given, ...scenario } = parse(where, shape, value)
  const { nodes, duration = Infinity, without, settings } = scenario
  if (settings !== undefined) checkSettings(`${where}.settings`, settings, protocol, nodes)
  if (given === undefined) return scenario

  if (without !== undefined)
    throw mismatch(where, 'either "without" or "faults" (explicit faults replace the random ones)', value)
  if (nodes === undefined)
    throw mismatch(
      where,
      '"nodes" together with "faults" (faults name nodes, so the number of nodes must be fixed)',
      value,
    )

  // Draw any plan of this size, only to learn the names of its nodes.
  const nodeNames = protocol.draw(1, { nodes, duration: 1 }).nodes
  const faults = parse(`${where}.faults`, faultsOn(nodeNames), given)
  const late = faults.findIndex(({ at }) => at >= duration)
  if (late < 0) return { ...scenario, faults }

  throw mismatch(
    `${where}.faults[${late}]`,
    `a fault that begins before ${duration} ms, the end of the run`,
    faults[late],
  )
}

/** Reports settings that the protocol rejects before the campaign starts. */
function checkSettings(where: string, settings: unknown, protocol: Protocol, nodes: number | undefined): void {
  if (protocol.settings !== undefined) parse(where, like(protocol.settings), settings)

  // A run of one millisecond, without faults, operations or a liveness check (`patience`), only starts the nodes.
  const fixed = nodes === undefined ? {} : { nodes }
  const plan = planOf(protocol, 1, { ...fixed, duration: 1, without: 'all', settings })

  const { violation } = protocol.run({ ...plan, operations: [], patience: 0 })
  if (violation !== undefined)
    throw mismatch(where, `settings that ${protocol.name} accepts (${violation.message})`, settings)
}

/** The plan of a seed in this scenario. */
export function planOf(protocol: Protocol, seed: number, scenario: Scenario): Plan {
  const { faults, settings } = scenario
  const fixed = fixedOptions(scenario)
  let plan = protocol.draw(seed, fixed)

  if (faults !== undefined) {
    // If the duration is not fixed, it is long enough for all faults.
    // A clock jump has no duration, and counts as one millisecond.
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

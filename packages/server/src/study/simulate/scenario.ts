import type { Fault, Plan, SwarmOptions } from 'synod/internal/simulator'
import * as v from 'valibot'
import { faultsOn, faultTypes } from './fault-shapes.ts'
import { integer, isObject, like, list, mismatch, number, object, oneOf, parse, readJson } from './json-shape.ts'
import { dayMs } from './plan-shape.ts'
import type { Protocol } from './protocols.ts'

/** The fixed parts of every plan. Each seed generates the rest. */
export interface Scenario {
  /** The number of nodes. */
  readonly nodes?: number
  /** How long faults and clients are active, in milliseconds. */
  readonly duration?: number
  /** Operations per second, from all clients together. */
  readonly load?: number
  readonly without?: NonNullable<SwarmOptions['without']>
  /** The exact faults to inject, in place of random ones. */
  readonly faults?: readonly Fault[]
  /** Protocol settings that override the random ones. */
  readonly settings?: unknown
}

const nodesMax = 26
const leftOut = list(oneOf([...faultTypes, 'errands', 'bottlenecks', 'strikes']))
const shape = object({
  nodes: v.exactOptional(integer(1, nodesMax)),
  duration: v.exactOptional(number(1, dayMs)),
  load: v.exactOptional(number(0.001, 100_000)),
  without: v.exactOptional(v.lazy((value) => (value === 'all' ? v.literal(value) : leftOut))),
  faults: v.exactOptional(v.unknown()),
  settings: v.exactOptional(v.unknown()),
})

/** Throws `UsageError`, with the path of the error. */
export function readScenario(file: string, protocol: Protocol): Scenario {
  return scenarioOf(file, readJson(file), protocol)
}

/** Throws `UsageError`. */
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
  const faults = parse(`${where}.faults`, faultsOn(protocol.draw(1, { nodes, duration: 1 }).nodes), given)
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
  const fixed = nodes === undefined ? {} : { nodes }
  const plan = planOf(protocol, 1, { ...fixed, duration: 1, without: 'all', settings })
  const { violation } = protocol.run({ ...plan, operations: [], patience: 0 })
  if (violation !== undefined)
    throw mismatch(where, `settings that ${protocol.name} accepts (${violation.message})`, settings)
}

/** The plan of a seed in this scenario. */
export function planOf(protocol: Protocol, seed: number, scenario: Scenario): Plan {
  const { nodes, duration, load, without, faults = [], settings } = scenario
  const left = scenario.faults === undefined ? without : 'all'
  const fixed = {
    ...(nodes === undefined ? {} : { nodes }),
    ...(duration === undefined ? {} : { duration }),
    ...(load === undefined ? {} : { load }),
    ...(left === undefined ? {} : { without: left }),
  }
  const drawn = protocol.draw(seed, fixed)
  // If the duration is not fixed, it is long enough for all faults.
  const end = Math.max(0, ...faults.map((fault) => fault.at + ('for' in fault ? fault.for : 1)))
  const isShort = duration === undefined && drawn.duration < end
  const plan = isShort ? protocol.draw(seed, { ...fixed, duration: end }) : drawn
  return {
    ...plan,
    ...(scenario.faults === undefined ? {} : { faults: faults.toSorted((a, b) => a.at - b.at) }),
    ...(settings === undefined ? {} : { settings: withOverrides(plan.settings, settings) }),
  }
}

function withOverrides(drawn: unknown, fixed: unknown): unknown {
  if (!isObject(drawn) || !isObject(fixed)) return fixed
  const own = Object.entries(fixed).map(([name, value]) => [name, withOverrides(drawn[name], value)] as const)
  return { ...drawn, ...Object.fromEntries(own) }
}

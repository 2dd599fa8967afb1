import { lastingFaultTypes } from 'synod/internal/simulator'
import * as v from 'valibot'
import { distribution, faultsOn, linkBetween, longest, time } from './fault-shapes.ts'
import { integer, isObject, like, list, number, object, oneOf, parse } from './json-shape.ts'
import type { Shape } from './json-shape.ts'
import type { Protocol } from './protocols.ts'
import { strikesOn } from './strike-shapes.ts'

export const dayMs = 86_400_000

const count = integer(0, Number.MAX_SAFE_INTEGER)
const text = v.string('a string')
// Names are used as keys of objects, so one like `constructor` is refused.
const nodeName = v.custom<string>(
  (name) => typeof name === 'string' && /^[\w-]{1,64}$/.test(name) && !(name in {}),
  'a node name',
)
const nodeNames = v.pipe(
  list(nodeName),
  v.check((names) => names.length > 0 && new Set(names).size === names.length, 'a non-empty list of distinct nodes'),
)

/**
 * Validates the plan of a replay file, which describes a whole run and may have been edited by hand. An invalid plan
 * could crash its run, or never finish. The type `Plan` explains the fields. `where` begins each error message.
 * Throws `UsageError` with the path of the invalid value.
 */
export function checkPlan(
  where: string,
  plan: unknown,
  protocol: Pick<Protocol, 'name' | 'settings' | 'describe' | 'describeAdminOperation'>,
): void {
  const adminOperation = object({
    at: time,
    nodes: v.pipe(list(text), v.nonEmpty('at least one node')),
    type: text,
    newcomers: list(object({ id: nodeName, after: v.nullable(time) })),
    operation: readableBy(
      (operation) => protocol.describeAdminOperation(operation),
      `an admin operation of ${protocol.name}`,
    ),
  })

  // These two fields name the nodes to which the others may refer, so they are validated first. `errands` are the admin
  // operations, whose `newcomers` are the nodes that they add.
  const world = { nodes: nodeNames, errands: list(adminOperation) }
  const { nodes, errands } = parse(where, v.object(world, 'an object'), plan)
  const allNodes = [...nodes, ...errands.flatMap(({ newcomers }) => newcomers.map(({ id }) => id))]

  const operation = readableBy((candidate) => protocol.describe(candidate), `an operation of ${protocol.name}`)
  const shape = object({
    ...world,
    protocol: v.unknown(),
    seed: count,
    settings: protocol.settings === undefined ? v.unknown() : like(protocol.settings),
    latency: distribution,
    diskTime: distribution,
    syncTime: distribution,
    bottlenecks: v.optional(list(bottleneckOn(allNodes))),
    fromVersion: v.optional(integer(2, 3)),
    skew: object(Object.fromEntries(nodes.map((node) => [node, v.optional(number(-longest, longest))]))),
    duration: number(1, dayMs),
    // The time limit of the liveness check.
    patience: number(0, dayMs),
    faults: faultsOn(allNodes),
    strikes: v.optional(strikesOn(allNodes)),
    operations: list(object({ at: time, client: text, node: oneOf(allNodes), operation })),
    // Single messages that are lost, duplicated or corrupted.
    deviations: list(
      object({ link: linkBetween(allNodes), frame: count, fate: oneOf(['lost', 'doubled', 'damaged']) }),
    ),
    outage: v.optional(list(object({ type: oneOf(lastingFaultTypes), role: oneOf(['leader', 'follower']) }))),
    slowdown: v.optional(object({ syncTime: number(1, dayMs), crashesLeader: v.boolean('true or false') })),
  })
  parse(where, shape, plan)
}

/** A link, a disk or a state machine that is slow for the whole run. */
function bottleneckOn(nodes: readonly string[]): Shape {
  const type = oneOf(['link', 'sync', 'apply'])
  const between = v.pipe(
    list(oneOf(nodes)),
    v.check((ends) => ends.length === 2 && ends[0] !== ends[1], 'two different nodes'),
  )
  const ofLink = object({ type, between, roundTrip: time, megabits: number(0.001, 1_000_000) })
  const ofNode = object({ type, node: oneOf(nodes), time })
  return v.lazy((value) => (isObject(value) && value['type'] === 'link' ? ofLink : ofNode))
}

/** Accepts an operation if the protocol can describe it, because only the protocol knows its operations. */
function readableBy(describe: (operation: unknown) => unknown, what: string): Shape {
  return v.custom((operation) => {
    try {
      describe(operation)
      return true
    } catch {
      // Any error means that the protocol cannot read this operation.
      return false
    }
  }, what)
}

import { lastingFaultTypes, restoreChanges, restoreLosses } from 'synod/internal/simulator'
import * as v from 'valibot'
import { distribution, faultsOn, linkBetween, timeMax, time } from './fault-shapes.ts'
import { integer, isObject, list, number, object, oneOf, parse } from './json-shape.ts'
import { shapeFromSample } from './settings-shape.ts'
import type { Shape } from './json-shape.ts'
import type { Protocol } from '../protocols.ts'
import { strikesOn } from './strike-shapes.ts'

export const dayMs = 86_400_000

/** Far more than a plan has, and few enough to end within an hour. */
const contestsMax = 100_000

const count = integer(0, Number.MAX_SAFE_INTEGER)
const text = v.string('a string')
// Node names are used as keys of plain objects, so a name that every object inherits, like `constructor`, is refused.
const nodeName = v.custom<string>(
  (name) => typeof name === 'string' && /^[\w-]{1,64}$/.test(name) && !(name in {}),
  'a node name',
)
const nodeNames = v.pipe(
  list(nodeName),
  v.check((names) => names.length > 0 && new Set(names).size === names.length, 'a non-empty list of distinct nodes'),
)

/**
 * Validates the plan of a replay file, which describes a whole run of the simulator. The file may have been edited by
 * hand, and an invalid plan could crash its run, or never finish. Throws `UsageError` with the path of the invalid
 * value, beginning with `where`. All times are in milliseconds.
 */
export function checkPlan(
  where: string,
  plan: unknown,
  protocol: Pick<Protocol, 'name' | 'settings' | 'describe' | 'describeAdminOperation'>,
): void {
  const adminOperation = object({
    at: time,
    nodes: v.pipe(list(text), v.nonEmpty('at least one node')),
    awaitsStrike: v.optional(v.boolean('true or false')),
    type: text,
    // The nodes that the operation adds to the cluster.
    newcomers: list(object({ id: nodeName, after: v.nullable(time) })),
    operation: describableBy(
      (operation) => protocol.describeAdminOperation(operation),
      `an admin operation of ${protocol.name}`,
    ),
  })

  // Most fields refer to nodes, so the names of all nodes must be known first. They come from two fields: the initial
  // `nodes`, and the admin operations (`errands`), which can add more.
  const nodeDefiningFields = { nodes: nodeNames, errands: list(adminOperation) }
  const { nodes, errands } = parse(where, v.object(nodeDefiningFields, 'an object'), plan)
  const allNodes = [...nodes, ...errands.flatMap(({ newcomers }) => newcomers.map(({ id }) => id))]

  const operation = describableBy((candidate) => protocol.describe(candidate), `an operation of ${protocol.name}`)
  const shape = object({
    ...nodeDefiningFields,
    // The caller has already used this name to find the protocol.
    protocol: v.unknown(),
    seed: count,
    // If the protocol has sample settings, the plan's settings must have the same structure.
    settings: protocol.settings === undefined ? v.unknown() : shapeFromSample(protocol.settings),
    latency: distribution,
    diskTime: distribution,
    syncTime: distribution,
    bottlenecks: v.optional(list(bottleneckOn(allNodes))),
    reliableLinks: v.optional(v.boolean('true or false')),
    // Set if the file has one of these older formats.
    fromVersion: v.optional(integer(2, 3)),
    // The initial reading of each node's clock.
    skew: object(Object.fromEntries(nodes.map((node) => [node, v.optional(number(-timeMax, timeMax))]))),
    duration: number(1, dayMs),
    // How long the cluster may take to make progress after the faults have ended. 0 turns this liveness check off.
    patience: number(0, dayMs),
    faults: faultsOn(allNodes),
    // Faults that are aimed at a moment, such as the end of an election.
    strikes: v.optional(strikesOn(allNodes)),
    operations: list(object({ at: time, client: text, node: oneOf(allNodes), operation })),
    deviations: list(deviationOn(allNodes)),
    // Lasting faults for a minority of the nodes, which begin after the liveness check.
    outage: v.optional(list(object({ type: oneOf(lastingFaultTypes), role: oneOf(['leader', 'follower']) }))),
    // A last phase in which all disks are slow.
    slowdown: v.optional(object({ syncTime: number(1, dayMs), crashesLeader: v.boolean('true or false') })),
    // Recoveries from a loss of records on most voters, after the final checks.
    restores: v.optional(list(object({ seed: count, loss: oneOf(restoreLosses), change: oneOf(restoreChanges) }))),
    // Short runs of the bare engines, before everything else.
    contests: v.optional(object({ first: count, count: integer(1, contestsMax) })),
  })
  parse(where, shape, plan)
}

/** A single message that is lost, late, duplicated or corrupted. `frame` is the message's number on its link. */
function deviationOn(nodes: readonly string[]): Shape {
  const fields = { link: linkBetween(nodes), frame: count, fate: oneOf(['lost', 'late', 'doubled', 'damaged']) }
  const late = object({ ...fields, by: time })
  const other = object(fields)
  return v.lazy((value) => (isObject(value) && value['fate'] === 'late' ? late : other))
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
function describableBy(describe: (operation: unknown) => unknown, what: string): Shape {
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

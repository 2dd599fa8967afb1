import { moments, roles } from 'synod/internal/simulator'
import * as v from 'valibot'
import { time } from './fault-shapes.ts'
import { integer, list, object, oneOf, tagged } from './json-shape.ts'
import type { Shape } from './json-shape.ts'

// Validators for the strikes in a replay file. An ordinary fault hits a fixed node at a fixed time. A strike is instead
// a sequence of steps that are aimed at a role and a moment, such as "crash the leader just after its election".
// All times are in milliseconds.

const role = oneOf(roles)
const flag = v.boolean('true or false')

/**
 * When a step happens: it waits for the moment `on` at the member with the role `of`, and then for the delay `after`.
 */
const trigger = { on: v.optional(oneOf(moments)), of: v.optional(role), after: v.optional(time) }
/** A step whose effect lasts `for` some time. */
const lasting = { ...trigger, for: time }
/** A step that hits the member with the role `target`. */
const onMember = { ...lasting, target: role }
/** A step that hits the links between the members in `group` and the others. `only` and `except` narrow those down. */
const onLinks = {
  ...lasting,
  group: list(role),
  fill: v.optional(oneOf(['minority', 'majority'])),
  direction: oneOf(['both', 'in', 'out']),
  only: v.optional(role),
  except: v.optional(role),
}

const stepShape = tagged('type', {
  crash: onMember,
  powerCut: onMember,
  stall: onMember,
  stalledDisk: onMember,
  stalledApply: onMember,
  // Cuts the links. With `resets`, their connections are closed first.
  partition: { ...onLinks, resets: flag },
  // Holds back the messages that are sent during `window`, and delivers them late. With `copies`, they arrive twice:
  // on time, and late.
  hold: { ...onLinks, window: time, copies: flag },
  // `heal` ends the strike's partitions early, and `release` ends its holds.
  heal: trigger,
  release: trigger,
  // The next three steps crash the strike's `frail` member, and work on its disk. `truncation` removes what the last
  // `syncs` syncs have written. `copy` saves a copy of the disk, and `revert` puts that copy back.
  truncation: { ...lasting, syncs: integer(1, 1000) },
  copy: lasting,
  revert: lasting,
  // The leader transfers its leadership to `target`.
  transfer: { ...trigger, target: role },
  // `target` gets the next admin operation that waits for a strike.
  admin: { ...trigger, target: role },
  // Clients send `count` extra requests to `target`, at intervals of `every`.
  requests: { ...trigger, target: role, count: integer(1, 1000), every: time, clients: v.optional(integer(1, 1000)) },
  // A client reads from every member right after moments such as an election.
  reads: lasting,
})

/** A list of strikes that could hit these nodes. `frail` is the one node whose disk a strike may damage. */
export function strikesOn(nodes: readonly string[]): Shape {
  return list(object({ at: time, for: time, frail: v.optional(oneOf(nodes)), steps: list(stepShape) }))
}

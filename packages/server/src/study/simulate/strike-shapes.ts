import { moments, roles } from 'synod/internal/simulator'
import * as v from 'valibot'
import { time } from './fault-shapes.ts'
import { integer, list, object, oneOf, tagged } from './json-shape.ts'
import type { Shape } from './json-shape.ts'

// Validators for the strikes in a replay file. A strike is a sequence of faults that are aimed at a member by its role,
// such as the leader. Each step can wait for a moment (`on`), such as the end of an election, and for a delay
// (`after`). The simulator's type `Strike` explains the other fields.

const role = oneOf(roles)
const flag = v.boolean('true or false')

const step = { on: v.optional(oneOf(moments)), of: v.optional(role), after: v.optional(time) }
const lasting = { ...step, for: time }
const onMember = { ...lasting, target: role }
const onLinks = {
  ...lasting,
  group: list(role),
  direction: oneOf(['both', 'in', 'out']),
  only: v.optional(role),
  except: v.optional(role),
}

const steps = tagged('type', {
  crash: onMember,
  powerCut: onMember,
  stall: onMember,
  stalledDisk: onMember,
  stalledApply: onMember,
  partition: { ...onLinks, resets: flag },
  hold: { ...onLinks, window: time, copies: flag },
  heal: step,
  release: step,
  truncation: { ...lasting, syncs: integer(1, 1000) },
  copy: lasting,
  revert: lasting,
  transfer: { ...step, target: role },
  requests: { ...step, target: role, count: integer(1, 1000), every: time },
  reads: lasting,
})

/** A list of strikes that could hit these nodes. */
export function strikesOn(nodes: readonly string[]): Shape {
  return list(object({ at: time, for: time, frail: v.optional(oneOf(nodes)), steps: list(steps) }))
}

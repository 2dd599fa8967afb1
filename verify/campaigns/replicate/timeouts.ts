/**
 * The timeouts of a plan. With those of production, a live member never gives up on a call in a run of some seconds.
 *
 * @module
 */
import type { RandomState } from 'synod/internal/core'
import { defaultMemberOptions } from 'synod/internal/member'
import { defaultTimeout } from '../../../packages/synod/src/replicate/execution/abandonment.ts'
import { pick } from 'synod/internal/simulator'
import type { SimulatedTimeouts } from '../../../packages/synod/src/testing/replicas/simulated-replicas-options.ts'

const usualPatience = defaultMemberOptions.proposals.patience

/** After the faults, one of this many calls must succeed even under short timeouts. */
export const attemptsUnderShortTimeouts = 30

export function drawTimeouts(stream: RandomState, { areShort }: { readonly areShort: boolean }): SimulatedTimeouts {
  if (!areShort) return { call: defaultTimeout(), proposal: pick(stream, [200, 200, usualPatience]) }
  return { call: pick(stream, [50, 200, 200, 800]), proposal: pick(stream, [80, 200, 200, 800]) }
}

/** Only with ample timeouts must a call succeed at its first attempt. */
export function areAmple({ call }: SimulatedTimeouts): boolean {
  return call >= defaultTimeout()
}

export function timeoutsText({ call, proposal }: SimulatedTimeouts): string {
  return `timeouts of ${call} ms for a call and ${proposal} ms for a proposal`
}

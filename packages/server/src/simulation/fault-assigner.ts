import type { RandomState } from 'synod/internal/core'
import { chance, pick } from 'synod/internal/simulator'
import { needsWrite, type Shot } from './shots.ts'
import type { Call } from './timeline/timeline.ts'

/** How many calls of each call site are offered an early fault. */
const earlyOffersPerCallSite = 3

/**
 * A fault that waits for a client's call. As a `Shot`, it has a type, a moment of the call, and a target. Some faults,
 * such as a lost response, can hit only a write (`needsWrite`).
 */
export interface AimedFault extends Shot {
  /** Identifies the fault within its seed, in the timeline and in the option `onlyFaults`. */
  readonly number: number
  readonly duration: number
  /** The fault's own random generator, so that its draws do not change any other fault. */
  readonly random: RandomState
}

/** The calls of one method by one process, such as all `put` calls of `worker-1`. */
interface CallSite {
  readonly isWrite: boolean
  /** How many of its calls were offered an early fault. */
  earlyOffers: number
  /** A later fault that will hit its next call. */
  faultForNextCall: AimedFault | undefined
}

/**
 * Decides which call each aimed fault hits. There are two ways:
 *
 * - A few "early" faults are offered to the first calls of each call site, because a program may make no later ones.
 * - A "later" fault is given to a random call site. Every call site is thus equally likely to be hit, however rarely it
 *   is called.
 */
export class FaultAssigner {
  private readonly callSites = new Map<string, CallSite>()
  private readonly faultByCall = new WeakMap<Call, AimedFault>()
  /** The early faults that no call has taken yet. */
  private readonly earlyFaults: AimedFault[] = []

  addEarly(fault: AimedFault): void {
    this.earlyFaults.push(fault)
  }

  /** Gives the fault to a random call site that it can hit. If there is none yet, the fault is dropped. */
  addLater(fault: AimedFault): void {
    const candidates = [...this.callSites.values()].filter(({ isWrite }) => isWrite || !needsWrite(fault))
    if (candidates.length > 0) pick(fault.random, candidates).faultForNextCall = fault
  }

  /** A call has just begun. It gets the later fault that waits at its call site, or else perhaps an early fault. */
  assignTo(call: Call): void {
    const { method, isWrite } = call.request
    const name = `${call.source} ${method} ${isWrite}`
    const callSite = this.callSites.get(name) ?? { isWrite, earlyOffers: 0, faultForNextCall: undefined }
    this.callSites.set(name, callSite)

    if (callSite.faultForNextCall !== undefined) {
      this.faultByCall.set(call, callSite.faultForNextCall)
      callSite.faultForNextCall = undefined
    } else if (callSite.earlyOffers < earlyOffersPerCallSite) {
      callSite.earlyOffers++
      const earlyFault = this.takeEarlyFault(isWrite)
      if (earlyFault !== undefined) this.faultByCall.set(call, earlyFault)
    }
  }

  faultOf(call: Call): AimedFault | undefined {
    return this.faultByCall.get(call)
  }

  /** Gives each early fault in turn a chance to hit a call. Removes and returns the first that does, if any. */
  private takeEarlyFault(isWrite: boolean): AimedFault | undefined {
    // A fault that needs a write can hit fewer calls than the others, and has twice the chance at each.
    const hitsCall = (fault: AimedFault): boolean => {
      if (!needsWrite(fault)) return chance(fault.random, 0.3)
      return isWrite && chance(fault.random, 0.6)
    }
    const index = this.earlyFaults.findIndex(hitsCall)
    return index < 0 ? undefined : this.earlyFaults.splice(index, 1)[0]
  }
}

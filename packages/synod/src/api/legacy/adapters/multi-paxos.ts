// Several fields of `MultiPaxos` and of its state were renamed after their release. For example, `standing` is now
// `status`, and `state.seen` is now `state.highestRoundSeen`. Programs that use the former names must keep working, so
// the package exports this subclass and these types in place of the current ones. Each former name is an alias that
// forwards to the present field.
//
// In the types, `WithLater<Type, Names>` lets an object omit the named members, while code that reads them still sees
// them as present.

import type { NodeId, WithLater } from '../../../core/index.ts'
import * as durable from '../../../protocols/multi-paxos/durable.ts'
import * as current from '../../../protocols/multi-paxos/multi-paxos.ts'
import * as state from '../../../protocols/multi-paxos/state.ts'
import { standingOf, type Standing } from './engine.ts'
import { formerNames } from './former-names.ts'
import { progressAliases, type WithParting } from './progress.ts'
import { isInstance } from './instances.ts'

interface FormerProgressNames {
  /** @deprecated Use `toldDecided`. */
  told: state.Progress['toldDecided']
}

/** What a leader records about one peer. `WithParting` adds `parting`, the former name of `removedPeer`. */
export interface Progress extends WithParting<state.Progress>, WithLater<FormerProgressNames, 'told'> {}

interface FormerNames {
  /** @deprecated Use `heardFromLeader`. */
  heard: state.MultiPaxosState['heardFromLeader']
  /** @deprecated Use `highestRoundSeen`. */
  seen: state.MultiPaxosState['highestRoundSeen']
  /** @deprecated Use `activeMembership`. */
  goesBy: state.MultiPaxosState['activeMembership']
  /** @deprecated Use `mustLearnThrough`. */
  behind: state.MultiPaxosState['mustLearnThrough']
  /** @deprecated Use `heartbeatRounds`. */
  beats: state.MultiPaxosState['heartbeatRounds']
}

export interface MultiPaxosState extends state.MultiPaxosState, WithLater<FormerNames, keyof FormerNames> {
  progress: Record<NodeId, Progress>
}

const addStateAliases = formerNames({
  heard: 'heardFromLeader',
  seen: 'highestRoundSeen',
  goesBy: 'activeMembership',
  behind: 'mustLearnThrough',
  beats: 'heartbeatRounds',
})
const addProgressAliases = progressAliases({ told: 'toldDecided' })

/** The state of a new engine, with the aliases. */
export function initialState(): MultiPaxosState {
  return addStateAliases(state.initialState()) as MultiPaxosState
}

/** The part of a state that survives a restart, with the aliases. */
export function durablePart(whole: state.MultiPaxosState): MultiPaxosState {
  return addStateAliases(durable.durablePart(whole)) as MultiPaxosState
}

export class MultiPaxos extends current.MultiPaxos {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof MultiPaxos` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, MultiPaxos)
  }

  override state: MultiPaxosState = initialState()

  /** @deprecated Use `status`. */
  get standing(): Standing {
    return standingOf(this.status)
  }

  // A leader creates new progress records while it handles an event, and those records lack the aliases. So each of
  // these three handlers adds the missing aliases afterwards.

  override receive(...given: Parameters<current.MultiPaxos['receive']>): void {
    super.receive(...given)
    addProgressAliases(this.state)
  }

  override timeout(...given: Parameters<current.MultiPaxos['timeout']>): void {
    super.timeout(...given)
    addProgressAliases(this.state)
  }

  override change(...given: Parameters<current.MultiPaxos['change']>): ReturnType<current.MultiPaxos['change']> {
    const outcome = super.change(...given)
    addProgressAliases(this.state)
    return outcome
  }
}

/**
 * Adds the aliases of the state, and `standing`, to an engine that Synod's own code has created from the base class.
 */
export function releasedMultiPaxos(engine: current.MultiPaxos): MultiPaxos {
  addStateAliases(engine.state)
  return Object.defineProperty(engine, 'standing', { get: () => standingOf(engine.status) }) as MultiPaxos
}

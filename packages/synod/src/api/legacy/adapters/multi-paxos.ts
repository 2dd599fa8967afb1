import type { NodeId, WithLater } from '../../../core/index.ts'
import * as durable from '../../../protocols/multi-paxos/durable.ts'
import * as current from '../../../protocols/multi-paxos/multi-paxos.ts'
import * as state from '../../../protocols/multi-paxos/state.ts'
import { standingOf, type Standing } from './engine.ts'
import { formerNames } from './former-names.ts'
import { progressAliases, type WithParting } from './progress.ts'
import { isInstance } from './instances.ts'

// Multi-Paxos as the package exports it: the current engine, with the field names of earlier releases as aliases. A
// leader creates its progress records while it handles events, so the handlers add their aliases afterwards.

interface FormerProgressNames {
  /** @deprecated Use `toldDecided`. */
  told: state.Progress['toldDecided']
}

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

const aliasState = formerNames({
  heard: 'heardFromLeader',
  seen: 'highestRoundSeen',
  goesBy: 'activeMembership',
  behind: 'mustLearnThrough',
  beats: 'heartbeatRounds',
})
const aliasProgress = progressAliases({ told: 'toldDecided' })

export function initialState(): MultiPaxosState {
  return aliasState(state.initialState()) as MultiPaxosState
}

export function durablePart(whole: state.MultiPaxosState): MultiPaxosState {
  return aliasState(durable.durablePart(whole)) as MultiPaxosState
}

export class MultiPaxos extends current.MultiPaxos {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, MultiPaxos)
  }

  override state: MultiPaxosState = initialState()

  /** @deprecated Use `status`. */
  get standing(): Standing {
    return standingOf(this.status)
  }

  override receive(...given: Parameters<current.MultiPaxos['receive']>): void {
    super.receive(...given)
    aliasProgress(this.state)
  }

  override timeout(...given: Parameters<current.MultiPaxos['timeout']>): void {
    super.timeout(...given)
    aliasProgress(this.state)
  }

  override change(...given: Parameters<current.MultiPaxos['change']>): ReturnType<current.MultiPaxos['change']> {
    const outcome = super.change(...given)
    aliasProgress(this.state)
    return outcome
  }
}

/** Adds the released names to an engine that Synod's own code has created. */
export function releasedMultiPaxos(engine: current.MultiPaxos): MultiPaxos {
  aliasState(engine.state)
  return Object.defineProperty(engine, 'standing', { get: () => standingOf(engine.status) }) as MultiPaxos
}

import type { NodeId, WithLater } from '../../../core/index.ts'
import * as durable from '../../../protocols/raft/durable.ts'
import * as current from '../../../protocols/raft/raft.ts'
import * as state from '../../../protocols/raft/state.ts'
import { standingOf, type Standing } from './engine.ts'
import { formerNames } from './former-names.ts'
import { progressAliases, type WithParting } from './progress.ts'
import { isInstance } from './instances.ts'

// Raft as the package exports it: the current engine, with the field names of earlier releases as aliases. A leader
// creates its progress records while it handles events, so the handlers add their aliases afterwards.

export type Progress = WithParting<state.Progress>

interface FormerNames {
  /** @deprecated Use `heardFromLeader`. */
  heard: state.RaftState['heardFromLeader']
  /** @deprecated Use `heartbeatRounds`. */
  beats: state.RaftState['heartbeatRounds']
}

export interface RaftState extends state.RaftState, WithLater<FormerNames, keyof FormerNames> {
  progress: Record<NodeId, Progress>
}

const aliasState = formerNames({ heard: 'heardFromLeader', beats: 'heartbeatRounds' })
const aliasProgress = progressAliases({})

export function initialState(): RaftState {
  return aliasState(state.initialState())
}

export function durablePart(whole: state.RaftState): RaftState {
  return aliasState(durable.durablePart(whole))
}

export class Raft extends current.Raft {
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Raft)
  }

  override state: RaftState = initialState()

  /** @deprecated Use `status`. */
  get standing(): Standing {
    return standingOf(this.status)
  }

  override receive(...given: Parameters<current.Raft['receive']>): void {
    super.receive(...given)
    aliasProgress(this.state)
  }

  override timeout(...given: Parameters<current.Raft['timeout']>): void {
    super.timeout(...given)
    aliasProgress(this.state)
  }

  override change(...given: Parameters<current.Raft['change']>): ReturnType<current.Raft['change']> {
    const outcome = super.change(...given)
    aliasProgress(this.state)
    return outcome
  }
}

/** Adds the released names to an engine that Synod's own code has created. */
export function releasedRaft(engine: current.Raft): Raft {
  aliasState(engine.state)
  return Object.defineProperty(engine, 'standing', { get: () => standingOf(engine.status) }) as Raft
}

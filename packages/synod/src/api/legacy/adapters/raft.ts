// Several fields of `Raft` and of its state were renamed after their release. For example, `standing` is now `status`,
// and `state.beats` is now `state.heartbeatRounds`. Programs that use the former names must keep working, so the
// package exports this subclass and these types in place of the current ones. Each former name is an alias that
// forwards to the present field.
//
// In the types, `WithLater<Type, Names>` lets an object omit the named members, while code that reads them still sees
// them as present.

import type { NodeId, WithLater } from '../../../core/index.ts'
import * as durable from '../../../protocols/raft/durable.ts'
import * as current from '../../../protocols/raft/raft.ts'
import * as state from '../../../protocols/raft/state.ts'
import { standingOf, type Standing } from './engine.ts'
import { formerNames } from './former-names.ts'
import { progressAliases, type WithParting } from './progress.ts'
import { isInstance } from './instances.ts'

/** What a leader records about one peer. `WithParting` adds `parting`, the former name of `removedPeer`. */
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

const addStateAliases = formerNames({ heard: 'heardFromLeader', beats: 'heartbeatRounds' })
const addProgressAliases = progressAliases({})

/** The state of a new engine, with the aliases. */
export function initialState(): RaftState {
  return addStateAliases(state.initialState())
}

/** The part of a state that survives a restart, with the aliases. */
export function durablePart(whole: state.RaftState): RaftState {
  return addStateAliases(durable.durablePart(whole))
}

export class Raft extends current.Raft {
  // Synod's own code creates instances of the base class. This makes them pass `instanceof Raft` too.
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this, Raft)
  }

  override state: RaftState = initialState()

  /** @deprecated Use `status`. */
  get standing(): Standing {
    return standingOf(this.status)
  }

  // A leader creates new progress records while it handles an event, and those records lack the aliases. So each of
  // these three handlers adds the missing aliases afterwards.

  override receive(...given: Parameters<current.Raft['receive']>): void {
    super.receive(...given)
    addProgressAliases(this.state)
  }

  override timeout(...given: Parameters<current.Raft['timeout']>): void {
    super.timeout(...given)
    addProgressAliases(this.state)
  }

  override change(...given: Parameters<current.Raft['change']>): ReturnType<current.Raft['change']> {
    const outcome = super.change(...given)
    addProgressAliases(this.state)
    return outcome
  }
}

/**
 * Adds the aliases of the state, and `standing`, to an engine that Synod's own code has created from the base class.
 */
export function releasedRaft(engine: current.Raft): Raft {
  addStateAliases(engine.state)
  return Object.defineProperty(engine, 'standing', { get: () => standingOf(engine.status) }) as Raft
}

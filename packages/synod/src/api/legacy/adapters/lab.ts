// The package exports ready-made tests of Raft, Multi-Paxos and PBFT: subjects, which the simulator runs, and models,
// which the model checker explores. Both create their members and engines from the current classes. A program can add
// its own checks, and a check that was written for an earlier release reads names that those classes no longer have,
// such as `engine.standing`.
//
// So the package exports the wrappers below instead. Each behaves like the original, but adds the released names to
// every member or engine that it creates. `released` in a name means "with the names of earlier releases".

import { overlay } from '../../../core/overlay.ts'
import type { System } from '../../../explorer/index.ts'
import type { StoreMember } from '../../../lab/log-engine/tested-engine.ts'
import * as multiPaxos from '../../../lab/multi-paxos/index.ts'
import {
  multiPaxosModel as currentMultiPaxosModel,
  type MultiPaxosBounds,
} from '../../../lab/multi-paxos/multi-paxos-model.ts'
import * as pbft from '../../../lab/pbft/index.ts'
import * as raft from '../../../lab/raft/index.ts'
import type { RaftBounds } from '../../../lab/raft/raft-bounds.ts'
import { raftModel as currentRaftModel } from '../../../lab/raft/raft-model.ts'
import type { Subject } from '../../../simulator/index.ts'
import type { StoreContext } from '../../../store/index.ts'
import { distrustOf } from './current-engine.ts'
import { releasedMember, type Member } from './member.ts'
import { MultiPaxos, releasedMultiPaxos } from './multi-paxos.ts'
import { Pbft } from './pbft.ts'
import { Raft, releasedRaft } from './raft.ts'

/** The type of the subject `Current`, with the exported `Member` in place of the internal one. */
type ReleasedSubject<Current> =
  Current extends Subject<StoreMember<infer Message, infer Durable>, infer Node>
    ? Subject<Member<Message, Durable, StoreContext>, Node>
    : never

/** The type of the model `Current`, with the exported class `Engine` in place of the internal one. */
type ReleasedModel<Current, Engine extends Raft | MultiPaxos> =
  Current extends System<infer _, infer Env, infer Past> ? System<Engine, Env, Past> : never

/**
 * Adds the released names to an engine in place. The engine is an instance of a current class, and the classes here are
 * its exported subclasses. `instanceof` still matches, because they override `Symbol.hasInstance` for that purpose.
 */
function addEngineNames(engine: object): void {
  if (engine instanceof Raft) releasedRaft(engine)
  else if (engine instanceof MultiPaxos) releasedMultiPaxos(engine)
  else if (engine instanceof Pbft) Object.assign(engine, { distrust: distrustOf(engine) })
}

/** Wraps a subject. `play` sets up one simulated run, and that run's `member` creates a member. */
function releasedSubject<Message, Durable, Node>(
  subject: Subject<StoreMember<Message, Durable>, Node>,
): Subject<Member<Message, Durable, StoreContext>, Node> {
  return {
    ...subject,
    play(plan, stage) {
      // `stage` is typed for exported members, but the original subject expects internal ones. The cast is safe,
      // because the simulated world holds only the members that are returned below, and those are both.
      const run = subject.play(plan, stage as unknown as Parameters<typeof subject.play>[1])

      return overlay(run, {
        member(...given: Parameters<typeof run.member>) {
          const member = run.member(...given)
          addEngineNames(member.engine)
          return releasedMember(member)
        },
      })
    },
  }
}

// Each protocol has a default subject, and a `...JudgedBy` function that builds the same subject with another check of
// the clients' history.

export const raftSubject: ReleasedSubject<typeof raft.raftSubject> = /* @__PURE__ */ releasedSubject(raft.raftSubject)

export function raftJudgedBy(...given: Parameters<typeof raft.raftJudgedBy>): typeof raftSubject {
  return releasedSubject(raft.raftJudgedBy(...given))
}

export const multiPaxosSubject: ReleasedSubject<typeof multiPaxos.multiPaxosSubject> = /* @__PURE__ */ releasedSubject(
  multiPaxos.multiPaxosSubject,
)

export function multiPaxosJudgedBy(
  ...given: Parameters<typeof multiPaxos.multiPaxosJudgedBy>
): typeof multiPaxosSubject {
  return releasedSubject(multiPaxos.multiPaxosJudgedBy(...given))
}

export const pbftSubject: ReleasedSubject<typeof pbft.pbftSubject> = /* @__PURE__ */ releasedSubject(pbft.pbftSubject)

export function pbftJudgedBy(...given: Parameters<typeof pbft.pbftJudgedBy>): typeof pbftSubject {
  return releasedSubject(pbft.pbftJudgedBy(...given))
}

// A model creates each of its engines with `make`.

export function raftModel(bounds: RaftBounds): ReleasedModel<ReturnType<typeof currentRaftModel>, Raft> {
  const system = currentRaftModel(bounds)
  return { ...system, make: (...given) => releasedRaft(system.make(...given)) }
}

export function multiPaxosModel(
  bounds: MultiPaxosBounds,
): ReleasedModel<ReturnType<typeof currentMultiPaxosModel>, MultiPaxos> {
  const system = currentMultiPaxosModel(bounds)
  return { ...system, make: (...given) => releasedMultiPaxos(system.make(...given)) }
}

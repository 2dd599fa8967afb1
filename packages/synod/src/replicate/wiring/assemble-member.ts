/**
 * Builds the _member_ of a replica, which handles the log, the disk and the peers. The replica (replica.ts) is the
 * layer around it that adds the features of `replicate()`.
 *
 * This file also builds the parts that run _inside_ the member, such as the state machine. The member calls those while
 * it handles an event, and they must not call it back. They call the replica's other parts, or emit `Signals`.
 *
 * @module
 */
import { engines, memberPartsOf } from '../../assembly/index.ts'
import type { Halt } from '../../core/index.ts'
import { hashOf, ReplicatedMachine, type MachineObserver } from '../../machine/index.ts'
import { Member } from '../../member/index.ts'
import { OutcomeGuard } from '../agreement/outcome-guard.ts'
import { Quarantine } from '../agreement/quarantine.ts'
import { withInputs, withStandIns } from '../ambient/command-scope.ts'
import { ByzantineFilter } from '../byzantine/filter.ts'
import { libraryManual } from '../base/manual.ts'
import { operationBytesFor } from '../base/command-size.ts'
import type { MachineMember } from '../base/local-member.ts'
import { hooksOf, type InnerParts, type OuterParts } from './member-hooks.ts'
import type { ReplicaParts } from '../replica-parts.ts'

/**
 * The member rejects an operation if this many are in flight. The limit is meant never to be reached: at most 5,000
 * commands are in flight, and at most 5,000 records of performed effects. Further ones wait outside the member.
 */
const operationsMax = 12_000

export interface AssembledMember extends InnerParts {
  readonly member: MachineMember
}

/** Builds the member without opening it. It does open the machine's storage, and throws if its state is invalid. */
export function assembleMember(parts: ReplicaParts, outer: OuterParts): AssembledMember {
  const { signals } = outer
  const { settings, ports, code } = parts
  const engine = engines[parts.engine]
  const { isByzantine } = engine.faultModel

  // The callbacks here use `member` only later, when it has been assigned.
  const halt = (reason: Halt): void => member.halt(reason)
  const quarantine = new Quarantine(ports, halt)
  const guard = new OutcomeGuard({
    self: settings.self,
    ports,
    isByzantine,
    hasCommands: code.hasCommands,
    code: code.sums,
    halt,
    contradicted: (message, isSaved) => outer.comparison.contradicted(message, isSaved),
    votesChanged: () => signals.votesChanged.emit(),
  })
  const filter = isByzantine ? new ByzantineFilter() : undefined
  const machine = createMachine(parts, outer, { quarantine, guard, filter })
  const inner = { quarantine, guard, filter, machine }

  const member: MachineMember = new Member(
    memberPartsOf({
      ...parts,
      engine,
      machine,
      settings: {
        ...settings,
        manual: libraryManual,
        // A follower acknowledges new entries before it applies earlier ones, so that the leader is not kept waiting.
        acknowledgesFirst: !isByzantine,
        proposals: { ...settings.proposals, operations: operationsMax, operationBytes: operationBytesFor(isByzantine) },
      },
      hooks: hooksOf(parts, outer, inner, () => member),
    }),
  )

  signals.opened.on(() => guard.opened(member))
  return { ...inner, member }
}

function createMachine(
  parts: ReplicaParts,
  outer: OuterParts,
  { quarantine, guard, filter }: Omit<InnerParts, 'machine'>,
): ReplicatedMachine {
  const { code, directory, ports, host, log, limits, loadsInSteps, verifyBatch } = parts
  const { isByzantine } = engines[parts.engine].faultModel

  return new ReplicatedMachine({
    code,
    options: { directory, isByzantine, log, checksum: ports.checksum },
    guard,
    filter,
    limits,
    loadsInSteps,
    verifyBatch,
    withInputs,
    // Installing the stand-ins for those functions once for many commands is cheaper.
    aroundStep: withStandIns,
    // Seeds the in-memory hash index of timers and idempotency keys. It may differ between members.
    indexSeed: hashOf(0, host.seed()),
    halt: (reason) => quarantine.halt(reason),
    // A storage uses `enter` to call into the member. It may do so while the member is still handling an event, so the
    // call is put off.
    enter: (call) => queueMicrotask(() => host.enter(call)),
    observer: observerOf(parts, outer),
  })
}

/** Passes on what happens in the machine. An event for several parts becomes the signal of the same name. */
function observerOf(parts: ReplicaParts, outer: OuterParts): MachineObserver {
  const { signals } = outer

  return {
    applied: () => signals.applied.emit(),
    ...(parts.archive && { entryEnded: (entry) => outer.archiver?.entryEnded(entry) }),
    changed: () => outer.changes.publishOrSkip(),
    concluded: (call, outcome) => {
      outer.onLeader?.concluded(call, outcome)
      signals.concluded.emit({ call, outcome })
    },
    replayDiffered: (index) => signals.replayDiffered.emit(index),
    batchApplied: (text, outcomes) => signals.batchApplied.emit({ text, outcomes }),
    queriesOrdered: (text, index) => signals.queriesOrdered.emit({ text, index }),
    emitted: () => outer.subscriptions.eventsEmitted(),
    replaced: () => signals.replaced.emit(),
    raised: (level) => outer.levelRaiser.announceRaise(level),
    migrated: (version, failure) => signals.migrated.emit({ version, failure }),
    timerRejected: (name, command, error) => signals.timerRejected.emit({ name, command, error }),
    timerDropped: (name) => parts.log.error('too many timers have failed, so the oldest failure was dropped', { name }),
    thrown: (error) => parts.log.debug('`apply` threw an error', { error }),
    reachedKind: (kind, version) => parts.markKind?.(kind, version),
  }
}

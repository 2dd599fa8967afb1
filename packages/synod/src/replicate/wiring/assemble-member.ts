/**
 * Builds the _member_ of a replica, which handles the log, the disk and the peers. The replica (replica.ts) is the
 * layer around it that adds the features of `replicate()`.
 *
 * This file also builds the parts that run _inside_ the member, such as the state machine. The member calls those while
 * it handles an event, and they must not call it back. They report to the rest of the replica by emitting `Signals`.
 *
 * @module
 */
import { engines, memberPartsOf } from '../../assembly/index.ts'
import { isByzantineEngine } from '../../core/index.ts'
import { hashOf, notesIn, ReplicatedMachine, type MachineObserver } from '../../machine/index.ts'
import { Member } from '../../member/index.ts'
import { OutcomeGuard } from '../agreement/outcome-guard.ts'
import { Quarantine } from '../agreement/quarantine.ts'
import { watchingInputs, withInputs, withStandIns } from '../ambient/command-scope.ts'
import { ByzantineFilter } from '../byzantine/filter.ts'
import { operationBytesFor } from '../calls/command-size.ts'
import type { MachineMember } from '../base/local-member.ts'
import { hooksOf, type InnerParts, type OuterParts } from './member-hooks.ts'
import type { ReplicaParts } from '../replica-parts.ts'
import type { Signals } from '../base/signals.ts'

/**
 * The member rejects an operation if this many are in flight. The limit is meant never to be reached: at most 5,000
 * commands are in flight, and at most 5,000 records of performed effects. Further ones wait outside the member.
 */
const operationsMax = 12_000

export interface AssembledMember extends InnerParts {
  readonly member: MachineMember
}

/**
 * Builds the member without opening it. It does open the machine's storage, and throws if the initial state is invalid.
 *
 * `parts` is what the process or the simulation supplies: the settings, the user's `code`, and the `ports` to the disk
 * and the network. `outer` is what the member needs of the replica around it.
 */
export function assembleMember(parts: ReplicaParts, outer: OuterParts): AssembledMember {
  const { signals } = outer
  const { settings, ports, code } = parts
  const engine = engines[parts.engine]
  const { isByzantine } = engine.faultModel

  // The quarantine remembers across restarts that this member's state is wrong, or may be.
  const quarantine = new Quarantine(ports, (reason) => signals.failed.emit(reason))
  // The guard checks that a command is applied on every member, or rejected on every member. If one throws, the members
  // vote on its outcome, and a member that the vote contradicts halts.
  const guard = new OutcomeGuard({
    self: settings.self,
    ports,
    isByzantine,
    // A checksum of the source of each version of the machine.
    code: code.sums,
    halt: (reason) => signals.failed.emit(reason),
    contradicted: (message, isSaved) => signals.contradicted.emit({ message, isSaved }),
    votesChanged: () => signals.votesChanged.emit(),
  })
  // Under PBFT, the filter makes the machine skip the entries that their proposer had no right to propose.
  const filter = isByzantine ? new ByzantineFilter() : undefined
  const machine = createMachine(parts, signals, { quarantine, guard }, filter)

  const member: MachineMember = new Member(
    memberPartsOf({
      ...parts,
      engine,
      machine,
      settings: {
        ...settings,
        // A follower acknowledges new entries before it applies earlier ones, so that the leader is not kept waiting.
        acknowledgesFirst: !isByzantine,
        proposals: { ...settings.proposals, operations: operationsMax, operationBytes: operationBytesFor(isByzantine) },
      },
      // The hooks are the member's callbacks. They ask for the term only later, when `member` has been assigned.
      hooks: hooksOf(parts, outer, { quarantine, guard, machine }, () => member.status.term),
    }),
  )

  signals.failed.on((reason) => member.halt(reason))
  signals.opened.on(() => guard.opened(member))
  signals.decided.on(({ index, command: { origin, bytes } }) => {
    // A note is a message from the entry's proposer (`origin`) to its peers. They read it as soon as the entry is
    // decided, without waiting until it is applied.
    for (const note of notesIn(bytes)) signals.noteDecided.emit({ index, origin, note })
    if (isByzantineEngine(member.engine)) filter?.decided(index, origin, member.engine.membershipAt(index))
  })

  return { quarantine, guard, machine, member }
}

function createMachine(
  parts: ReplicaParts,
  signals: Signals,
  { quarantine, guard }: Omit<InnerParts, 'machine'>,
  filter: ByzantineFilter | undefined,
): ReplicatedMachine {
  const { code, directory, ports, host, log, limits, loadsInSteps, verifyBatch } = parts
  const { isByzantine } = engines[parts.engine].faultModel

  return new ReplicatedMachine({
    code,
    options: { directory, isByzantine, log, checksum: ports.checksum },
    guard,
    filter,
    // Lower limits than the built-in ones, which a simulation can reach.
    limits,
    // Whether the saved timers and idempotency keys are loaded in several steps, instead of at once.
    loadsInSteps,
    // Checks the signature on a PBFT client's batch of commands.
    verifyBatch,
    // Wraps each command, and makes `Date` and the random functions return the same values on all members. While the
    // user keeps an upgrade of Synod reversible (`holdUpgrade`), it also reports each command that has used them.
    withInputs: parts.holdUpgrade === true ? watchingInputs(() => signals.inputsUsed.emit()) : withInputs,
    // Installs the replacements for those functions once for a whole batch of commands, which is cheaper.
    aroundStep: withStandIns,
    // Seeds the in-memory hash index of timers and idempotency keys. It may differ between members.
    indexSeed: hashOf(0, host.seed()),
    halt: (reason) => quarantine.halt(reason),
    // A storage uses `enter` to call into the member. It may do so while the member is still handling an event, so the
    // call is put off.
    enter: (call) => queueMicrotask(() => host.enter(call)),
    observer: signallingObserver(parts, signals),
  })
}

/** Passes on what happens in the machine. Nearly every event becomes the signal of the same name. */
function signallingObserver(parts: ReplicaParts, signals: Signals): MachineObserver {
  return {
    applied: () => signals.applied.emit(),
    changed: () => signals.changed.emit(),
    concluded: (call, outcome) => signals.concluded.emit({ call, outcome }),
    replayDiffered: (index) => signals.replayDiffered.emit(index),
    batchApplied: (text, outcomes) => signals.batchApplied.emit({ text, outcomes }),
    queriesOrdered: (text, index) => signals.queriesOrdered.emit({ text, index }),
    emitted: () => signals.emitted.emit(),
    replaced: () => signals.replaced.emit(),
    raised: (level) => signals.raised.emit(level),
    migrated: (version, failure) => signals.migrated.emit({ version, failure }),
    timerRejected: (name, command, error) => signals.timerRejected.emit({ name, command, error }),
    timerDropped: (name) => signals.timerDropped.emit(name),
    thrown: (error) => parts.log.debug('`apply` threw an error', { error }),
    // Records in the data directory which kind of machine it holds, such as `sqlite`.
    reachedKind: (kind) => parts.markKind?.(kind),
  }
}
